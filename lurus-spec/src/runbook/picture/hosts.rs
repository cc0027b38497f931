//! Hosts as cards with their members, in their zones.
//!
//! In: the hosts of a topology. Out: cards side by side. If there are too many hosts to show one by one, one card
//! stands for all hosts with the same components.

use std::collections::BTreeMap;

use super::svg::{Area, Drawing};
use super::{Host, Topology, truncate};

/// More hosts than this are drawn as groups of equal ones.
const MAX_HOSTS: usize = 48;
/// More groups than this are counted and not drawn.
const MAX_GROUPS: usize = 30;
/// Zones side by side.
const ZONES_PER_ROW: usize = 4;

const CHIP_HEIGHT: usize = 22;
const CHIP_GAP: usize = 6;
/// About how wide a character on a chip is.
const CHIP_CHAR_WIDTH: usize = 7;
const PADDING: usize = 12;
const HEADER_HEIGHT: usize = 30;
const ADDRESS: usize = 16;
const CARD_GAP: usize = 16;
const ZONE_HEADER_HEIGHT: usize = 30;

/// The cards, laid out.
pub(super) struct Layout {
    cards: Vec<Card>,
    zones: Vec<(Area, Option<String>)>,
    chip_width: usize,
    columns: usize,
    pub(super) width: usize,
    pub(super) height: usize,
}

/// One host, or many that are alike.
#[derive(Clone)]
struct Card {
    area: Area,
    name: String,
    size: String,
    lines: Vec<(String, String)>,
    /// Rows of chips.
    rows: Vec<Vec<(usize, String)>>,
}

impl Layout {
    /// `order` lists the components from what users reach to what it needs. So many pixels are above the cards.
    pub(super) fn of(topology: &Topology, order: &[usize], above: usize) -> Self {
        let shown_hosts = if topology.hosts.len() > MAX_HOSTS {
            group_similar_hosts(topology)
        } else {
            topology.hosts.clone()
        };
        let members = || shown_hosts.iter().flat_map(|host| &host.members);
        let longest = members().map(|(_, name)| name.chars().count()).max();
        let chip_width = (longest.unwrap_or(0) * CHIP_CHAR_WIDTH + 12).clamp(70, 160);
        let max = shown_hosts.iter().map(|host| host.members.len()).max();
        let columns = match max.unwrap_or(0) {
            0..=26 => 2,
            27..=60 => 3,
            _ => 4,
        };
        let heads = shown_hosts
            .iter()
            .map(|host| host.name.chars().count() * 9 + host.size.chars().count() * 7 + 12);
        // As many chips as the head is wide, where that is more.
        let chips = columns * (chip_width + CHIP_GAP) - CHIP_GAP;
        let card_width = heads.fold(chips, usize::max) + 2 * PADDING;
        let columns = (card_width - 2 * PADDING + CHIP_GAP) / (chip_width + CHIP_GAP);
        let mut layout = Self {
            cards: Vec::new(),
            zones: Vec::new(),
            chip_width,
            columns,
            width: 0,
            height: 0,
        };
        let mut zones: Vec<(Option<String>, Vec<Card>)> = Vec::new();
        for host in &shown_hosts {
            let card = layout.card_of(host, order, card_width);
            match zones.iter_mut().find(|(zone, _)| zone == &host.zone) {
                Some((_, cards)) => cards.push(card),
                None => zones.push((host.zone.clone(), vec![card])),
            }
        }
        layout.place(zones, card_width, above);
        layout
    }

    fn card_of(&self, host: &Host, order: &[usize], width: usize) -> Card {
        let chips = order.iter().flat_map(|component| {
            let members = host.members.iter();
            members.filter(move |(owner, _)| owner == component)
        });
        let chips: Vec<(usize, String)> = chips.cloned().collect();
        let rows = chips.chunks(self.columns.max(1));
        let rows: Vec<Vec<(usize, String)>> = rows.map(<[_]>::to_vec).collect();
        let high = rows.len() * (CHIP_HEIGHT + CHIP_GAP);
        Card {
            area: Area {
                x: 0,
                y: 0,
                width,
                height: HEADER_HEIGHT + host.addresses.len() * ADDRESS + high + PADDING,
            },
            name: host.name.clone(),
            size: host.size.clone(),
            lines: host.addresses.clone(),
            rows,
        }
    }

    /// Puts zones side by side, and the cards of each into columns.
    fn place(
        &mut self,
        mut zones: Vec<(Option<String>, Vec<Card>)>,
        card_width: usize,
        above: usize,
    ) {
        let named = zones.iter().any(|(zone, _)| zone.is_some());
        let zones_per_row = zones.len().clamp(1, ZONES_PER_ROW);
        let columns = best_columns(&zones, zones_per_row, card_width, above);
        let frame = if named { PADDING } else { 0 };
        let head = if named { ZONE_HEADER_HEIGHT } else { 0 };
        let zone_width = columns * (card_width + CARD_GAP) - CARD_GAP + 2 * frame;
        let mut top = 0;
        for band in zones.chunks_mut(zones_per_row) {
            // Equal rows across zones: what is alike stands side by side.
            let mut heights: Vec<usize> = Vec::new();
            for (_, cards) in band.iter() {
                for (place, one) in cards.iter().enumerate() {
                    let line = place / columns;
                    heights.resize(heights.len().max(line + 1), 0);
                    heights[line] = heights[line].max(one.area.height);
                }
            }
            let inner: usize = heights.iter().map(|height| height + CARD_GAP).sum();
            let height = head + inner.saturating_sub(CARD_GAP) + frame;
            for (index, (zone, cards)) in band.iter_mut().enumerate() {
                let left = index * (zone_width + CARD_GAP);
                let area = Area {
                    x: left,
                    y: top,
                    width: zone_width,
                    height,
                };
                self.zones.push((area, zone.clone()));
                for (place, mut one) in cards.drain(..).enumerate() {
                    let (line, column) = (place / columns, place % columns);
                    let above: usize = heights[..line].iter().map(|height| height + CARD_GAP).sum();
                    one.area.x = left + frame + column * (card_width + CARD_GAP);
                    one.area.y = top + head + above;
                    one.area.height = heights[line];
                    self.cards.push(one);
                }
                self.width = self.width.max(left + zone_width);
            }
            top += height + CARD_GAP;
        }
        self.height = top.saturating_sub(CARD_GAP);
        if !named {
            self.zones.clear();
        }
    }

    pub(super) fn draw(&self, drawing: &mut Drawing, x: usize, y: usize) {
        let moved = |area: Area| Area {
            x: area.x + x,
            y: area.y + y,
            ..area
        };
        for (area, zone) in &self.zones {
            let area = moved(*area);
            drawing.add_rect(area, 10, "zone");
            let zone = zone.as_ref().map(|zone| format!("zone {zone}"));
            let zone = zone.as_deref().unwrap_or("–");
            drawing.add_text(area.center(), area.y + 20, "name soft middle", zone);
        }
        for one in &self.cards {
            let area = moved(one.area);
            drawing.add_rect(area, 8, "host");
            let right = area.x + area.width - PADDING;
            drawing.add_text(area.x + PADDING, area.y + 20, "name", &one.name);
            drawing.add_text(right, area.y + 20, "soft right", &one.size);
            for (index, (label, value)) in (0..).zip(&one.lines) {
                let line = area.y + HEADER_HEIGHT + 10 + index * ADDRESS;
                drawing.add_text(area.x + PADDING, line, "soft", label);
                drawing.add_text(right, line, "right", value);
            }
            let mut top = area.y + HEADER_HEIGHT + one.lines.len() * ADDRESS + 4;
            for row in &one.rows {
                for (column, (component, name)) in row.iter().enumerate() {
                    let chip = Area {
                        x: area.x + PADDING + column * (self.chip_width + CHIP_GAP),
                        y: top,
                        width: self.chip_width,
                        height: CHIP_HEIGHT,
                    };
                    let class = drawing.colour_class(*component);
                    drawing.add_rect(chip, 5, &class);
                    let name = truncate(name, self.chip_width, CHIP_CHAR_WIDTH);
                    drawing.add_text(chip.center(), chip.y + 15, "chip", &name);
                }
                top += CHIP_HEIGHT + CHIP_GAP;
            }
        }
    }
}

/// As many columns of cards in each zone as bring the picture nearest to a square: a page shows its width, and scrolls.
fn best_columns(
    zones: &[(Option<String>, Vec<Card>)],
    zones_per_row: usize,
    card_width: usize,
    above: usize,
) -> usize {
    let counts = zones.iter().map(|(_, cards)| cards.len());
    let max = counts.max().unwrap_or(1);
    let cards = zones.iter().flat_map(|(_, cards)| cards);
    let heights = cards.map(|one| one.area.height + CARD_GAP);
    let height = heights.max().unwrap_or(1);
    let bands = zones.len().div_ceil(zones_per_row.max(1));
    let best = (1..=max.max(1)).min_by_key(|columns| {
        let wide = zones_per_row * columns * (card_width + CARD_GAP);
        let high = bands * max.div_ceil(*columns) * height;
        wide.abs_diff(above + high)
    });
    best.unwrap_or(1)
}

/// One card for all hosts with the same number of members of the same components, in the order of the first host of
/// each card.
fn group_similar_hosts(topology: &Topology) -> Vec<Host> {
    /// Hosts are alike if they have the same size and the same number of members of each component.
    type HostShape<'a> = (&'a str, BTreeMap<usize, usize>);
    let mut groups: Vec<(HostShape<'_>, Vec<&Host>)> = Vec::new();
    let mut known: BTreeMap<HostShape<'_>, usize> = BTreeMap::new();
    for host in &topology.hosts {
        let mut carried = BTreeMap::new();
        for (component, _) in &host.members {
            *carried.entry(*component).or_insert(0) += 1;
        }
        let shape = (host.size.as_str(), carried);
        let index = *known.entry(shape.clone()).or_insert_with(|| {
            groups.push((shape, Vec::new()));
            groups.len() - 1
        });
        groups[index].1.push(host);
    }
    let hidden_groups = groups.iter().skip(MAX_GROUPS);
    let rest: usize = hidden_groups.map(|(_, hosts)| hosts.len()).sum();
    let visible = groups.iter().take(MAX_GROUPS);
    let mut shown_hosts: Vec<Host> = visible
        .map(|((size, carried), hosts)| group(topology, size, carried, hosts))
        .collect();
    if rest > 0 {
        shown_hosts.push(Host {
            name: "…".to_owned(),
            size: format!("× {rest}"),
            ..Host::default()
        });
    }
    shown_hosts
}

fn group(
    topology: &Topology,
    size: &str,
    carried: &BTreeMap<usize, usize>,
    hosts: &[&Host],
) -> Host {
    let mut zones: BTreeMap<&str, usize> = BTreeMap::new();
    for zone in hosts.iter().filter_map(|host| host.zone.as_deref()) {
        *zones.entry(zone).or_insert(0) += 1;
    }
    let lines = zones.into_iter();
    let lines = lines.map(|(zone, count)| (format!("zone {zone}"), format!("× {count}")));
    let members = carried.iter().map(|(component, each)| {
        let name = &topology.components[*component].name;
        (*component, format!("{name} × {}", each * hosts.len()))
    });
    let name = match hosts {
        [] => String::new(),
        [one] => one.name.clone(),
        [first, .., last] => format!("{} … {}", first.name, last.name),
    };
    Host {
        name,
        zone: None,
        addresses: lines.collect(),
        size: format!("× {} · {size}", hosts.len()),
        members: members.collect(),
    }
}
