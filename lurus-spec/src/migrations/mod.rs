//! What earlier releases have stored, in today's terms. Readers call this module, so that all other code knows one format.
//!
//! Nothing here changes what is written: the last release has to read it after a revert.
//!
//! Code for old data that cannot move here has the marker `COMPAT(RELEASE)`, with the last release that needs it. A comment in a script is
//! a byte of `generated/`, and changing it may restart members. So these are the markers of the scripts:
//!
//! | marker | script | handles |
//! |---|---|---|
//! | COMPAT(0.2.0) | `backups/files/former.py`, `offsite_bucket.py`, `changes.py` | the preview's own backup store |
//! | COMPAT(0.2.0) | `backups/files/owner.py`, and its part of the runbook | backups without an owner |
//! | COMPAT(0.2.0) | `hosts/rollout/files.sh.hbs`, `system.sh.hbs` | a cluster in a home folder, without lists of its system files |
//! | COMPAT(0.3.0) | `postgres/patroni/move_in/move_upgrade.py`, `move_compare.py` | an unfinished move |
//! | COMPAT(0.3.0) | `postgres/patroni/switchover.sh` | members without `switchover.py` |
//! | COMPAT(0.4.0) | `postgres/common/files/copy.sh` | replaced rows without a comment |
//! | COMPAT(0.4.0) | `postgres/common/archive/points.py` | WAL of Citus without restore points |
//! | COMPAT(0.5.0) | `clickhouse/copies.py` | backups that name no database |
//! | COMPAT(0.5.0) | `nats/caught-up.sh`, `losses.sh` | servers without `check.sh` and `reseed.sh` |
//! | COMPAT(0.5.0) | `hosts/rollout/files.sh.hbs` | containers that do not mount `lib/` |
//! | COMPAT(0.7.0) | `postgres/common/archive/history.py` | placeholders in the place of timeline histories |

pub mod alerts;
pub(crate) mod guarantees;
pub mod journal;
pub(crate) mod settings;

/// `nginx.sh` of 0.3.0, which Nginx read only at start. It is never written, but the label of every running Nginx has its digest.
pub(crate) const NGINX_SCRIPT: &str = include_str!("nginx-0.3.0.sh");
