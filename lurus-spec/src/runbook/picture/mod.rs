//! The picture of a cluster: the dependencies of its components, and the members on each host.
//!
//! In: components, connections and hosts, as plain names. Out: one SVG. Components that users reach stand above their
//! dependencies, in the graph and on each host. Each component has the same colour everywhere, so the graph is the
//! legend. It knows no product and no language: every word is a name from the description or a number.

mod hosts;
mod layers;
mod svg;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use layers::{Layers, Slot, arrange_layers};
use svg::{Area, Drawing, HUE_COUNT};

/// The content of the picture.
#[derive(Clone, Debug, Default)]
pub(super) struct Topology {
    pub(super) cluster: String,
    /// A remark for readers of the source.
    pub(super) note: String,
    pub(super) components: Vec<Component>,
    /// Connections, as indices into `components`.
    pub(super) flows: BTreeSet<(usize, usize)>,
    pub(super) hosts: Vec<Host>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Component {
    pub(super) name: String,
    pub(super) kind: String,
    /// Members that serve.
    pub(super) members: usize,
    /// Clients allowed from outside the cluster, such as `0.0.0.0/0` or the name of a network, with the port.
    pub(super) external_clients: Vec<(String, String)>,
    /// The number of components that it monitors: too many lines to draw.
    pub(super) monitored_count: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Host {
    pub(super) name: String,
    pub(super) zone: Option<String>,
    /// `data 10.0.1.11`
    pub(super) addresses: Vec<(String, String)>,
    /// `4 vCPU · 16GiB`
    pub(super) size: String,
    /// Names of members, with the index of their component.
    pub(super) members: Vec<(usize, String)>,
}

const MARGIN: usize = 24;
const NODE_HEIGHT: usize = 40;
const NODE_GAP: usize = 14;
const LAYER_GAP: usize = 32;
/// About how wide a bold character of a name is, and one of the line below it.
const NAME_CHAR_WIDTH: usize = 8;
const CAPTION_CHAR_WIDTH: usize = 6;
/// Room for a line that passes a layer.
const PASS_THROUGH_WIDTH: usize = 14;
/// Room between parts of the graph that no line joins.
const PART_GAP: usize = 36;
/// More nodes than this in a row make a picture that is wider than a page.
const MAX_NODES_PER_ROW: usize = 8;
/// Above this number of components, the graph is unreadable: they are drawn as a legend without lines.
pub(super) const MAX_COMPONENTS: usize = 40;

pub(super) fn draw(topology: &Topology) -> String {
    let graph = Graph::of(topology);
    let hosts = hosts::Layout::of(topology, &graph.order(), graph.height);
    let inner = graph.width.max(hosts.width).max(420);
    let width = inner + 2 * MARGIN;
    let names = topology.components.iter().map(|component| &*component.name);
    let mut drawing = Drawing::new(colours(names));
    drawing.add_text(MARGIN, 42, "title", &topology.cluster);
    let (top, left) = (62, MARGIN + (inner - graph.width) / 2);
    graph.draw(&mut drawing, topology, left, top);
    let gap = if topology.components.is_empty() {
        0
    } else {
        28
    };
    let below = top + graph.height + gap;
    hosts.draw(&mut drawing, MARGIN + (inner - hosts.width) / 2, below);
    let height = below + hosts.height + MARGIN;
    drawing.document(&topology.note, &topology.cluster, width, height)
}

/// A colour for each name. Most names keep their colour when others are added or removed.
fn colours<'a>(names: impl Iterator<Item = &'a str>) -> Vec<usize> {
    let mut taken = BTreeSet::new();
    names
        .enumerate()
        .map(|(index, name)| {
            // The strong shades are used only when all others are taken.
            let first = if index < HUE_COUNT { 0 } else { HUE_COUNT };
            // FNV-1a, 32 bits: the same on every machine and in every version.
            let hash = name.bytes().fold(0x811c_9dc5_u32, |hash, byte| {
                (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
            });
            let start = usize::try_from(hash).unwrap_or(0) % HUE_COUNT;
            let free = (0..HUE_COUNT)
                .map(|step| first + (start + step * 5) % HUE_COUNT)
                .find(|colour| taken.insert(*colour));
            // More components than colours: some share one.
            free.unwrap_or(first + start)
        })
        .collect()
}

/// The graph of the components, laid out.
struct Graph {
    /// Row and middle of each node.
    nodes: Vec<(usize, usize)>,
    /// Rows and middles that a line passes, and the node to which it leads.
    lines: Vec<(Vec<(usize, usize)>, usize)>,
    /// Clients from outside, with their middle, in a row above all others.
    external_clients: Vec<(String, usize)>,
    node_width: usize,
    width: usize,
    height: usize,
}

impl Graph {
    fn of(topology: &Topology) -> Self {
        let none = BTreeSet::new();
        let flows = if topology.components.len() > MAX_COMPONENTS {
            &none
        } else {
            &topology.flows
        };
        let texts = topology.components.iter().map(|component| {
            let name = component.name.chars().count() * NAME_CHAR_WIDTH;
            name.max(caption(component).chars().count() * CAPTION_CHAR_WIDTH)
        });
        let mut graph = Self {
            nodes: vec![(0, 0); topology.components.len()],
            lines: Vec::new(),
            external_clients: Vec::new(),
            node_width: (texts.max().unwrap_or(0) + 16).clamp(96, 170),
            width: 0,
            height: 0,
        };
        let rows = graph.place(flows);
        graph.place_external_clients(topology);
        let rows = rows + usize::from(!graph.external_clients.is_empty());
        graph.height = (rows * (NODE_HEIGHT + LAYER_GAP)).saturating_sub(LAYER_GAP);
        graph
    }

    /// Places connected components side by side, starting in one common bottom row. Unconnected ones fill that row and
    /// the rows below it. Returns the number of rows.
    fn place(&mut self, flows: &BTreeSet<(usize, usize)>) -> usize {
        let all = connected_components(self.nodes.len(), flows).into_iter();
        let (joined, alone): (Vec<_>, Vec<_>) = all.partition(|part| part.len() > 1);
        let parts = joined.into_iter().map(|part| {
            let place = |node: &usize| part.binary_search(node).ok();
            let part_flows = flows.iter();
            let part_flows = part_flows.filter_map(|(from, to)| Some((place(from)?, place(to)?)));
            let layers = arrange_layers(part.len(), &part_flows.collect());
            (part, layers)
        });
        let parts: Vec<(Vec<usize>, Layers)> = parts.collect();
        let highest = parts.iter().map(|(_, layers)| layers.rows.len()).max();
        let ground = highest.unwrap_or(1) - 1;
        let mut on_ground = 0;
        for (part, layers) in parts {
            let left = self.width + if self.width > 0 { PART_GAP } else { 0 };
            let above = ground + 1 - layers.rows.len();
            let middles = layers.slot_centers(NODE_GAP, &|slot| match slot {
                Slot::Node(_) => self.node_width,
                Slot::PassThrough(..) => PASS_THROUGH_WIDTH,
            });
            let mut places: BTreeMap<Slot, (usize, usize)> = BTreeMap::new();
            for (row, slots) in (above..).zip(&layers.rows) {
                for slot in slots {
                    let middle = left + middles.get(slot).copied().unwrap_or(0);
                    places.insert(*slot, (row, middle));
                    if let Slot::Node(node) = slot {
                        self.nodes[part[*node]] = (row, middle);
                        self.width = self.width.max(middle + self.node_width / 2);
                    }
                }
            }
            on_ground += layers.rows.last().map_or(0, Vec::len);
            for line in &layers.lines {
                if let Some(Slot::Node(provider)) = line.last() {
                    let points = line.iter().filter_map(|slot| places.get(slot).copied());
                    self.lines.push((points.collect(), part[*provider]));
                }
            }
        }
        let mut row = ground;
        let mut left = self.width + if self.width > 0 { PART_GAP } else { 0 };
        let mut free_space = MAX_NODES_PER_ROW.saturating_sub(on_ground);
        for node in alone.into_iter().flatten() {
            if free_space == 0 {
                (row, left, free_space) = (row + 1, 0, MAX_NODES_PER_ROW);
            }
            self.nodes[node] = (row, left + self.node_width / 2);
            self.width = self.width.max(left + self.node_width);
            left += self.node_width + NODE_GAP;
            free_space -= 1;
        }
        if self.nodes.is_empty() { 0 } else { row + 1 }
    }

    /// Places outside clients above the components that accept them.
    fn place_external_clients(&mut self, topology: &Topology) {
        let mut entries: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
        for (component, (_, middle)) in topology.components.iter().zip(&self.nodes) {
            let from: BTreeSet<&String> = component
                .external_clients
                .iter()
                .map(|(from, _)| from)
                .collect();
            for from in from {
                entries.entry(from).or_default().push(*middle);
            }
        }
        let mut wanted: Vec<(usize, &String)> = entries
            .into_iter()
            .map(|(from, middles)| (middles.iter().sum::<usize>() / middles.len(), from))
            .collect();
        wanted.sort();
        let mut left = 0;
        for (middle, from) in wanted {
            let middle = middle.max(left + self.node_width / 2);
            self.external_clients.push((from.clone(), middle));
            left = middle + self.node_width / 2 + NODE_GAP;
            self.width = self.width.max(left - NODE_GAP);
        }
    }

    /// Components from above to below, each row from left to right: the order of the colours on each host.
    fn order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.nodes.len()).collect();
        order.sort_by_key(|node| self.nodes[*node]);
        order
    }

    fn draw(&self, drawing: &mut Drawing, topology: &Topology, x: usize, y: usize) {
        let first = usize::from(!self.external_clients.is_empty());
        let area = |(row, middle): (usize, usize)| self.area(x + middle, y, row + first);
        for (points, provider) in &self.lines {
            let mut drawn = Vec::new();
            for (index, point) in points.iter().enumerate() {
                let area = area(*point);
                if index > 0 {
                    drawn.push((area.center(), area.y));
                }
                if index + 1 < points.len() {
                    drawn.push((area.center(), area.bottom()));
                }
            }
            drawing.add_arrow(&drawn, *provider);
        }
        for (outside, middle) in &self.external_clients {
            let from = self.area(x + middle, y, 0);
            for (index, component) in topology.components.iter().enumerate() {
                if component
                    .external_clients
                    .iter()
                    .any(|(from, _)| from == outside)
                {
                    let to = area(self.nodes[index]);
                    let points = [(from.center(), from.bottom()), (to.center(), to.y)];
                    drawing.add_arrow(&points, index);
                }
            }
            drawing.add_rect(from, NODE_HEIGHT / 2, "outside");
            let name = truncate(outside, from.width, NAME_CHAR_WIDTH);
            drawing.add_text(from.center(), from.y + 24, "node", &name);
        }
        for (index, component) in topology.components.iter().enumerate() {
            draw_node(drawing, component, index, area(self.nodes[index]));
        }
    }

    fn area(&self, middle: usize, top: usize, row: usize) -> Area {
        Area {
            x: middle.saturating_sub(self.node_width / 2),
            y: top + row * (NODE_HEIGHT + LAYER_GAP),
            width: self.node_width,
            height: NODE_HEIGHT,
        }
    }
}

/// Connected nodes, the largest part first; each part is sorted.
fn connected_components(nodes: usize, flows: &BTreeSet<(usize, usize)>) -> Vec<Vec<usize>> {
    let mut part: Vec<usize> = (0..nodes).collect();
    for (from, to) in flows {
        let (kept, merged) = (part[*from].min(part[*to]), part[*from].max(part[*to]));
        for one in &mut part {
            if *one == merged {
                *one = kept;
            }
        }
    }
    let mut parts: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (node, part) in part.into_iter().enumerate() {
        parts.entry(part).or_default().push(node);
    }
    let mut parts: Vec<Vec<usize>> = parts.into_values().collect();
    parts.sort_by_key(|part| Reverse(part.len()));
    parts
}

fn draw_node(drawing: &mut Drawing, component: &Component, index: usize, area: Area) {
    let class = drawing.colour_class(index);
    drawing.add_rect(area, 6, &class);
    let name = truncate(&component.name, area.width, NAME_CHAR_WIDTH);
    drawing.add_text(area.center(), area.y + 17, "node", &name);
    let caption = truncate(&caption(component), area.width, CAPTION_CHAR_WIDTH);
    drawing.add_text(area.center(), area.y + 32, "kind soft", &caption);
}

/// `patroni × 3`, `nginx × 2 :80 :443`, `prometheus × 3 → 12`
fn caption(component: &Component) -> String {
    let mut text = format!("{} × {}", component.kind, component.members);
    let ports: BTreeSet<&String> = component
        .external_clients
        .iter()
        .map(|(_, port)| port)
        .collect();
    for port in ports {
        text += &format!(" :{port}");
    }
    if component.monitored_count > 0 {
        text += &format!(" → {}", component.monitored_count);
    }
    text
}

/// Text that is cut where it would leave its box; a character of it is about so many pixels wide.
fn truncate(text: &str, width: usize, per_character: usize) -> String {
    let max = width.saturating_sub(8) / per_character.max(1);
    if text.chars().count() <= max {
        return text.to_owned();
    }
    let mut cut: String = text.chars().take(max.saturating_sub(1)).collect();
    cut.push('…');
    cut
}

#[cfg(test)]
mod tests;
