//! Dashboard panels of a component.
//!
//! In: expressions over one job, and how to display them. Out: the same expressions with the job's name filled in. This
//! module knows no dashboard program.

use crate::component::monitoring::rules::fill_job_placeholders;
use crate::literal::Name;
use crate::report::Origin;

/// Panels about one component.
#[derive(Clone, Debug)]
pub struct Dashboard {
    /// Its title. The dashboard of a component has the component's name.
    pub title: String,
    /// Its panels in reading order, with the most important ones first.
    pub panels: Vec<Panel>,
}

/// One panel of a dashboard.
#[derive(Clone, Debug)]
pub struct Panel {
    /// What it shows.
    pub title: String,
    /// The unit of its values.
    pub unit: Unit,
    /// How it is drawn.
    pub view: PanelView,
    /// Its series: a PromQL expression and a legend (`{{instance}}`) for each.
    pub queries: Vec<(String, String)>,
}

/// A query of a dashboard that the team built in the dashboard program itself.
#[derive(Clone, Debug)]
pub struct CustomQuery {
    /// The panel that it belongs to, as shown in findings: `panel "Orders" of orders`.
    pub what: String,
    /// The PromQL expression. It has dashboard variables only inside strings.
    pub expression: String,
    /// Where the dashboard was added to the description.
    pub origin: Origin,
}

/// The unit of a panel's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A count.
    Number,
    /// Bytes, shown in powers of 1,024.
    Bytes,
    /// Bytes per second.
    BytesPerSecond,
    /// Seconds.
    Seconds,
    /// From 0 to 1, shown as a percentage.
    Ratio,
    /// Events per second.
    PerSecond,
    /// 0 is down, 1 is up.
    UpDown,
}

/// How a panel is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PanelView {
    /// Lines over time.
    Lines,
    /// The last value, large.
    Last,
}

impl Dashboard {
    /// A dashboard without panels.
    pub fn new(title: impl Into<String>) -> Self {
        Self {
            title: title.into(),
            panels: Vec::new(),
        }
    }

    /// Adds panels over one job. In their expressions and legends, `$job` stands for `job="<its name>"` and `$name`
    /// stands for the job's name.
    #[must_use]
    pub fn over(mut self, job: &Name, panels: impl IntoIterator<Item = Panel>) -> Self {
        self.panels.extend(panels.into_iter().map(|mut panel| {
            for (expression, legend) in &mut panel.queries {
                *expression = fill_job_placeholders(job, expression);
                *legend = fill_job_placeholders(job, legend);
            }
            panel
        }));
        self
    }
}

impl Panel {
    /// A panel with lines over time, from expressions with their legends.
    pub fn lines(title: &str, unit: Unit, queries: &[(&str, &str)]) -> Self {
        Self::new(title, unit, PanelView::Lines, queries)
    }

    /// A panel with the last values in large type, from expressions with their legends.
    pub fn last(title: &str, unit: Unit, queries: &[(&str, &str)]) -> Self {
        Self::new(title, unit, PanelView::Last, queries)
    }

    fn new(title: &str, unit: Unit, view: PanelView, queries: &[(&str, &str)]) -> Self {
        Self {
            title: title.to_owned(),
            unit,
            view,
            queries: queries
                .iter()
                .map(|(expression, legend)| ((*expression).to_owned(), (*legend).to_owned()))
                .collect(),
        }
    }
}
