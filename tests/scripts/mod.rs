//! Generated scripts, run in a real shell against doubles of the programs that they call.

mod host_apply;
mod host_drift;
mod host_rollout;
mod host_tasks;
mod migration;
mod nats_start;
mod pipeline;
mod postgres_major;
mod postgres_promotion;
mod postgres_push;
mod postgres_reconcile;
mod redis_changes;
mod redis_fail_back;
mod redis_form;
mod redis_replicas;
mod redis_stop;
mod shared_programs;
mod store_tls;
mod unanswered;
mod volumes;
