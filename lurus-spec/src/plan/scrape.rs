//! Metrics endpoints for collectors outside the plan.

use crate::literal::Name;
use crate::plan::PortName;

/// An HTTP endpoint with metrics on each member of a workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scrape {
    /// The label `job` of every series.
    pub job: Name,
    /// The workload with the endpoint.
    pub group: Name,
    /// On which port.
    pub port: PortName,
    /// On which path.
    pub path: &'static str,
    /// Parameters of the request.
    pub parameters: Vec<(&'static str, String)>,
    /// The member that the series describe.
    pub subject: ScrapeSubject,
}

/// The member that series describe. Its name is their label `instance`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScrapeSubject {
    /// The member that answers.
    Itself,
    /// The member of this workload with the same number.
    Colocated(Name),
    /// Each member of another workload in turn. The parameter `target` tells the answering member which one to query.
    Probed {
        /// The workload.
        group: Name,
        /// The port to query.
        port: PortName,
        /// The text before `address:port` in the parameter.
        scheme: &'static str,
    },
}
