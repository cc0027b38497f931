//! Dashboards in the format of Grafana 10.
//!
//! In: panels of a component. Out: the JSON model of a dashboard, as a tree. This module does not depend on any component.

use crate::component::monitoring::{Dashboard, Panel, PanelView, Unit};
use crate::file_tree::digest;
use crate::yaml::{Node, map, seq};

/// The schema version of Grafana 10.2. Grafana migrates older versions when it loads them.
const SCHEMA_VERSION: i64 = 38;

/// Columns of a dashboard.
const COLUMNS: i64 = 24;

/// The longest uid that Grafana takes.
const MAX_UID_LENGTH: usize = 40;

/// A dashboard called `name`. Its panels query the datasource `source` until a user selects another one.
pub(super) fn dashboard_model(name: &str, tag: &str, dashboard: &Dashboard, source: &str) -> Node {
    let mut at = (0, 0);
    let mut row = 0;
    let panels = (1..).zip(&dashboard.panels).map(|(id, panel)| {
        let (width, height) = panel_size(panel.view);
        if at.0 + width > COLUMNS || (row != height && at.0 > 0) {
            at = (0, at.1 + row);
        }
        row = height;
        let position = map([("h", height), ("w", width), ("x", at.0), ("y", at.1)]
            .map(|(key, value)| (key, Node::Int(value))));
        at.0 += width;
        panel_json(id, panel, position)
    });
    let panels: Vec<Node> = panels.collect();
    let uid = match name.len() <= MAX_UID_LENGTH {
        true => name.to_owned(),
        false => digest(name.as_bytes())
            .chars()
            .take(MAX_UID_LENGTH)
            .collect(),
    };
    let current = map([("text", source), ("value", source)]).with("selected", false);
    let choice = map([("name", "datasource"), ("label", "Prometheus")])
        .with("type", "datasource")
        .with("query", "prometheus")
        .with("current", current)
        .with("options", Node::Seq(Vec::new()))
        .with("refresh", Node::Int(1))
        .with("hide", Node::Int(0))
        .with("includeAll", false)
        .with("multi", false)
        .with("regex", "")
        .with("skipUrlSync", false);
    map([("uid", uid), ("title", dashboard.title.clone())])
        .with("tags", seq([tag]))
        .with("schemaVersion", Node::Int(SCHEMA_VERSION))
        .with("version", Node::Int(1))
        .with("editable", false)
        .with("graphTooltip", Node::Int(1))
        .with("timezone", "browser")
        .with("refresh", "30s")
        .with("time", map([("from", "now-6h"), ("to", "now")]))
        .with("annotations", map([("list", Node::Seq(Vec::new()))]))
        .with("links", Node::Seq(Vec::new()))
        .with("templating", map([("list", seq([choice]))]))
        .with("panels", seq(panels))
}

/// Width and height of a panel, in the grid units of a dashboard.
fn panel_size(view: PanelView) -> (i64, i64) {
    match view {
        PanelView::Lines => (12, 8),
        PanelView::Last => (6, 4),
    }
}

fn datasource_ref() -> Node {
    map([("type", "prometheus"), ("uid", "${datasource}")])
}

fn panel_json(id: i64, panel: &Panel, position: Node) -> Node {
    let targets = ('A'..='Z')
        .zip(&panel.queries)
        .map(|(letter, (expression, legend))| {
            map([("refId", letter.to_string())])
                .with("datasource", datasource_ref())
                .with("expr", expression.as_str())
                .with("legendFormat", legend.as_str())
                .with("range", panel.view == PanelView::Lines)
                .with("instant", panel.view == PanelView::Last)
        });
    let (kind, options) = match panel.view {
        PanelView::Lines => {
            let legend = map([("displayMode", "list"), ("placement", "bottom")])
                .with("calcs", Node::Seq(Vec::new()))
                .with("showLegend", true);
            let tooltip = map([("mode", "multi"), ("sort", "desc")]);
            let options = map([("legend", legend), ("tooltip", tooltip)]);
            ("timeseries", options)
        }
        PanelView::Last => {
            let reduced = map([("calcs", seq(["lastNotNull"]))])
                .with("fields", "")
                .with("values", false);
            let options = map([("reduceOptions", reduced)])
                .with("colorMode", "value")
                .with("graphMode", "none")
                .with("textMode", "auto")
                .with("justifyMode", "auto")
                .with("orientation", "auto");
            ("stat", options)
        }
    };
    let configuration =
        map([("defaults", field_defaults(panel.unit))]).with("overrides", Node::Seq(Vec::new()));
    map([("id", Node::Int(id))])
        .with("type", kind)
        .with("title", panel.title.as_str())
        .with("datasource", datasource_ref())
        .with("gridPos", position)
        .with("fieldConfig", configuration)
        .with("options", options)
        .with("targets", seq(targets))
}

/// Grafana's display settings for values of this unit.
fn field_defaults(unit: Unit) -> Node {
    let shown = |unit: &str| map([("unit", Node::str(unit)), ("min", Node::Int(0))]);
    match unit {
        Unit::Number => shown("short"),
        Unit::Bytes => shown("bytes"),
        Unit::BytesPerSecond => shown("binBps"),
        Unit::Seconds => shown("s"),
        Unit::Ratio => shown("percentunit"),
        Unit::PerSecond => shown("cps"),
        Unit::UpDown => {
            let word = |text: &str, color: &str| map([("text", text), ("color", color)]);
            let words = map([("0", word("down", "red")), ("1", word("up", "green"))]);
            let mapping = map([("type", Node::str("value")), ("options", words)]);
            shown("none").with("mappings", seq([mapping]))
        }
    }
}
