//! What has to hold before `up` lets Compose start anything.

pub(crate) mod scale_out;
pub(crate) mod versions;
