//! A sheet of small bar charts as SVG.

use std::fmt::Write as _;

use synced_harness::quotes::rounded;

use super::chart::Chart;

const WIDTH: usize = 900;
const MARGIN: usize = 20;
const COLUMNS: usize = 3;
const COLUMN_STEP: usize = 296;
const BAR_LENGTH: usize = 268;
const BAR_STEP: usize = 29;
/// The height of a line of headings.
const LINE: usize = 24;
/// A smaller difference from the reference is not marked.
const TOLERANCE: f64 = 1.02;

/// Where the value of a bar comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// SyncedNode, measured in this run.
    Ours,
    /// Something else, measured in this run.
    Peer,
    /// A figure that the design states.
    Design,
    /// A figure that another project has published.
    Published,
}

/// A label, its source, and its value unless it was not measured.
pub(crate) type Bar<'a> = (&'a str, Source, Option<f64>);

/// Which values are better.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Better {
    /// Lower ones.
    Lower,
    /// Higher ones.
    Higher,
    /// The values are not comparable in this way.
    Neither,
}

/// One chart. Our bars are judged against the first of the others.
#[derive(Debug, Clone)]
pub(crate) struct Panel<'a> {
    /// What the bars show.
    pub(crate) title: &'a str,
    /// The unit of all bars.
    pub(crate) unit: &'a str,
    /// Which values are better.
    pub(crate) better: Better,
    /// The bars from top to bottom.
    pub(crate) bars: Vec<Bar<'a>>,
}

/// Charts under a common heading.
#[derive(Debug, Clone)]
pub(crate) struct Group<'a> {
    /// The heading.
    pub(crate) heading: &'a str,
    /// Whether the charts of a row have the same scale.
    pub(crate) has_one_scale: bool,
    /// The charts, in rows of three.
    pub(crate) panels: Vec<Panel<'a>>,
}

/// Draws the groups from top to bottom.
pub(crate) fn sheet((file, title): (&'static str, &'static str), groups: &[Group<'_>]) -> Chart {
    let (mut body, mut y) = (String::new(), MARGIN + 14);
    text(
        &mut body,
        (MARGIN, y),
        "font-size=\"20\" font-weight=\"bold\"",
        title,
    );
    for group in groups {
        y += LINE + 10;
        text(
            &mut body,
            (MARGIN, y),
            "font-size=\"16\" font-weight=\"bold\"",
            group.heading,
        );
        for row in group.panels.chunks(COLUMNS) {
            y += LINE;
            let longest = row.iter().map(Panel::longest).fold(0.0, f64::max);
            for (panel, x) in row.iter().zip((MARGIN..).step_by(COLUMN_STEP)) {
                let end = if group.has_one_scale {
                    longest
                } else {
                    panel.longest()
                };
                panel.draw(&mut body, (x, y), end);
            }
            y += BAR_STEP * row.iter().map(|panel| panel.bars.len()).max().unwrap_or(0) + 4;
        }
    }
    let height = y + MARGIN;
    let svg = format!(
        "<svg width=\"{WIDTH}\" height=\"{height}\" viewBox=\"0 0 {WIDTH} {height}\" \
         xmlns=\"http://www.w3.org/2000/svg\" font-family=\"sans-serif\" font-size=\"13\">\n\
         <rect width=\"{WIDTH}\" height=\"{height}\" fill=\"#FFFFFF\"/>\n\
         <g fill=\"#000000\">\n{body}</g>\n</svg>\n"
    );
    Chart::of_svg((file, title), &svg)
}

impl Panel<'_> {
    fn longest(&self) -> f64 {
        let values = self.bars.iter().filter_map(|bar| bar.2);
        values.fold(f64::MIN_POSITIVE, f64::max)
    }

    fn is_worse(&self, value: f64) -> bool {
        let reference = self.bars.iter().find(|bar| bar.1 != Source::Ours);
        reference
            .and_then(|bar| bar.2)
            .is_some_and(|other| match self.better {
                Better::Lower => value > TOLERANCE * other,
                Better::Higher => other > TOLERANCE * value,
                Better::Neither => false,
            })
    }

    /// Draws the title at `(x, y)` and the bars below. A bar of the value `end` has full length.
    fn draw(&self, svg: &mut String, (x, y): (usize, usize), end: f64) {
        text(svg, (x, y), "font-weight=\"bold\"", self.title);
        for ((label, source, value), y) in self.bars.iter().zip((y + 18..).step_by(BAR_STEP)) {
            text(svg, (x, y), "", label);
            let (right, anchor) = ((x + BAR_LENGTH, y), "text-anchor=\"end\"");
            let Some(value) = *value else {
                text(svg, right, anchor, "not measured");
                continue;
            };
            let shown = match source {
                Source::Ours | Source::Peer => format!("{} {}", rounded(value), self.unit),
                Source::Design | Source::Published => format!("{value} {}", self.unit),
            };
            if *source == Source::Ours && self.is_worse(value) {
                let style = format!("{anchor} fill=\"#D55E00\" font-weight=\"bold\"");
                text(svg, right, &style, &format!("worse: {shown}"));
            } else {
                text(svg, right, anchor, &shown);
            }
            let paint = match source {
                Source::Ours => "fill=\"#2B8CD6\"",
                Source::Peer => "fill=\"#E69F00\"",
                Source::Design => "fill=\"#909090\"",
                Source::Published => "fill=\"none\" stroke=\"#E69F00\" stroke-width=\"1.5\"",
            };
            let (top, length) = (y + 4, (BAR_LENGTH as f64 * value / end).max(1.0));
            let _ = writeln!(
                svg,
                "<rect x=\"{x}\" y=\"{top}\" width=\"{length:.1}\" height=\"9\" {paint}/>"
            );
        }
    }
}

fn text(svg: &mut String, (x, y): (usize, usize), style: &str, text: &str) {
    let _ = writeln!(svg, "<text x=\"{x}\" y=\"{y}\" {style}>{text}</text>");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn our_bar_is_marked_where_the_other_is_better() {
        let is_marked = |better, ours| {
            let bars = vec![
                ("we", Source::Ours, ours),
                ("they", Source::Peer, Some(2.0)),
            ];
            let panels = vec![Panel {
                title: "",
                unit: "ms",
                better,
                bars,
            }];
            let group = Group {
                heading: "",
                has_one_scale: false,
                panels,
            };
            sheet(("", ""), &[group]).svg.contains("worse")
        };
        assert!(is_marked(Better::Lower, Some(3.0)) && is_marked(Better::Higher, Some(1.0)));
        assert!(!is_marked(Better::Lower, Some(1.0)) && !is_marked(Better::Higher, None));
    }
}
