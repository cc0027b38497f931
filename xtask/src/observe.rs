//! Asks a cluster what runs, and returns values. Nothing here changes it.

pub(crate) mod alerts;
pub(crate) mod capacity;
pub(crate) mod departures;
pub(crate) mod drift;
pub(crate) mod external_probe;
pub(crate) mod facts;
pub(crate) mod former_hosts;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod hosts;
pub(crate) mod journal;
pub(crate) mod member_lists;
pub(crate) mod member_state;
pub(crate) mod nodes;
mod observer;
mod query;
pub(crate) mod reply;
pub(crate) mod scale_out;
pub(crate) mod secrets;
pub(crate) mod selectors;
pub(crate) mod skipped_hosts;
pub(crate) mod topic;

pub(crate) use self::observer::Observer;
pub(crate) use self::query::Query;
pub(crate) use self::topic::Topic;
