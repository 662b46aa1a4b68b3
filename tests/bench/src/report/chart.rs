//! Line charts as SVG.

use std::{io, ops::Range};

use plotters::{
    coord::ranged1d::{AsRangedCoord, ValueFormatter},
    drawing::DrawingAreaErrorKind,
    prelude::{
        ChartBuilder, Circle, IntoDrawingArea as _, IntoLogRange as _, PathElement, SVGBackend,
        SeriesLabelPosition,
    },
    style::{BLACK, Color as _, RGBColor, WHITE},
};
use synced_harness::{Failure, Outcome};

use super::samples::{Sample, distinct, find};

/// A rendered chart and its file name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Chart {
    /// The file name.
    pub(crate) file: &'static str,
    /// The title, which is also the alt text.
    pub(crate) title: &'static str,
    /// The SVG document.
    pub(crate) svg: String,
}

/// A line's name in the legend, and its points.
pub(crate) type NamedLine = (String, Vec<(f64, f64)>);

/// An SVG document.
type Drawing = Result<String, DrawingAreaErrorKind<io::Error>>;

const SIZE: (u32, u32) = (860, 460);
/// A line with more points is drawn without dots.
const DOTS_MAX: usize = 32;
/// The family and size of all text but titles.
pub(crate) const FONT: (&str, u32) = ("sans-serif", 17);
/// A palette that is safe for color-blind readers (Okabe and Ito, 2008).
pub(crate) const COLORS: [RGBColor; 8] = [
    RGBColor(0, 114, 178),
    RGBColor(230, 159, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(86, 180, 233),
    RGBColor(213, 94, 0),
    RGBColor(120, 120, 120),
    RGBColor(140, 100, 210),
];

/// Swaps the background and text colors for readers who prefer a dark theme.
const DARK_STYLE: &str = "<style>@media (prefers-color-scheme: dark) { \
[fill='#FFFFFF'] { fill: #1E2129 } [stroke='#FFFFFF'] { stroke: #1E2129 } \
[fill='#000000'] { fill: #E6E6E6 } [stroke='#000000'] { stroke: #E6E6E6 } \
text[fill='#D55E00'] { fill: #FF9550 } }</style>";

impl Chart {
    /// Wraps an SVG document that is black on white, and adapts it to dark themes.
    pub(crate) fn of_svg((file, title): (&'static str, &'static str), svg: &str) -> Self {
        let svg = svg.replacen('>', &format!(">\n{DARK_STYLE}"), 1);
        Self { file, title, svg }
    }

    /// Plots the medians against the setting `x` on a logarithmic scale, with one line per subject
    /// and metric. Returns `None` unless `x` has at least two values.
    ///
    /// # Errors
    /// Fails if rendering fails.
    pub(crate) fn new(
        (file, title): (&'static str, &'static str),
        (x, y): (&str, &str),
        samples: &[Sample],
    ) -> Outcome<Option<Self>> {
        let names = distinct(
            samples
                .iter()
                .map(|sample| (&*sample.subject, &*sample.figure)),
        );
        let lines = names.into_iter().map(|(subject, figure)| {
            let name = format!("{subject}, {figure}");
            (name, medians(samples, subject, figure, x))
        });
        let lines: Vec<NamedLine> = lines.collect();
        let [x_range, y_range] = ranges(&lines);
        if x_range.is_empty() {
            return Ok(None);
        }
        let svg = draw(
            [title, x, y],
            (x_range.log_scale(), y_range),
            lines,
            SeriesLabelPosition::UpperLeft,
        );
        Self::rendered(file, title, svg).map(Some)
    }

    /// Plots lines on linear scales, with the legend at the upper right and space below it.
    ///
    /// # Errors
    /// Fails if rendering fails.
    pub(crate) fn linear(
        (file, title): (&'static str, &'static str),
        (x, y): (&str, &str),
        lines: Vec<NamedLine>,
    ) -> Outcome<Self> {
        let [x_range, y_range] = ranges(&lines);
        let headroom = if lines.len() > 4 { 1.6 } else { 1.3 };
        let svg = draw(
            [title, x, y],
            (x_range, 0.0..headroom * y_range.end),
            lines,
            SeriesLabelPosition::UpperRight,
        );
        Self::rendered(file, title, svg)
    }

    fn rendered(file: &'static str, title: &'static str, svg: Drawing) -> Outcome<Self> {
        let svg = svg.map_err(|error| Failure::new(format!("cannot render {file}: {error}")))?;
        Ok(Self::of_svg((file, title), &svg))
    }
}

/// Returns the ranges of the x and y axes.
fn ranges(lines: &[NamedLine]) -> [Range<f64>; 2] {
    let all = || lines.iter().flat_map(|(_, points)| points);
    let left = all().map(|(x, _)| *x).fold(f64::INFINITY, f64::min);
    let right = all().map(|(x, _)| *x).fold(0.0, f64::max);
    let top = all().map(|(_, y)| *y).fold(0.0, f64::max);
    [left..right, 0.0..1.1 * top]
}

fn medians(samples: &[Sample], subject: &str, figure: &str, x: &str) -> Vec<(f64, f64)> {
    let settings = distinct(samples.iter().map(|sample| &sample.settings));
    let points = settings.into_iter().filter_map(|settings| {
        let values = find(samples, subject, settings, figure)?;
        Some((settings.number(x)?, values.median()))
    });
    let mut points: Vec<_> = points.collect();
    points.sort_by(|one, other| one.0.total_cmp(&other.0));
    points
}

fn draw<X>(
    [title, x_name, y_name]: [&str; 3],
    (x, y): (X, Range<f64>),
    lines: Vec<NamedLine>,
    legend: SeriesLabelPosition,
) -> Drawing
where
    X: AsRangedCoord<Value = f64>,
    X::CoordDescType: ValueFormatter<f64>,
{
    let mut svg = String::new();
    let area = SVGBackend::with_string(&mut svg, SIZE).into_drawing_area();
    area.fill(&WHITE)?;
    let mut chart = ChartBuilder::on(&area)
        .caption(title, (FONT.0, 22))
        .margin(10)
        .margin_right(30)
        .x_label_area_size(50)
        .y_label_area_size(75)
        .build_cartesian_2d(x, y)?;
    let mut mesh = chart.configure_mesh();
    mesh.light_line_style(WHITE)
        .x_desc(x_name)
        .y_desc(y_name)
        .label_style(FONT)
        .draw()?;
    for ((name, points), color) in lines.into_iter().zip(COLORS.into_iter().cycle()) {
        let dots = points
            .iter()
            .filter(|_| points.len() <= DOTS_MAX)
            .map(|point| Circle::new(*point, 3, color.filled()));
        chart.draw_series(dots)?;
        chart
            .draw_series([PathElement::new(points, color.stroke_width(2))])?
            .label(name)
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 20, y)], color.stroke_width(2)));
    }
    chart
        .configure_series_labels()
        .position(legend)
        .background_style(WHITE.mix(0.8))
        .border_style(BLACK)
        .label_font(FONT)
        .draw()?;
    area.present()?;
    drop(chart);
    drop(area);
    Ok(svg)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::samples::{RunSettings, tests::measured};

    #[test]
    fn a_chart_has_a_legend_and_needs_two_points() {
        let [few, many] = [20, 100].map(|players| RunSettings::new([("players", players)]));
        let samples = measured(&[("live", &few, "p99", 4.0), ("live", &many, "p99", 9.0)]);
        let chart = |samples| Chart::new(("a.svg", "Latency"), ("players", "ms"), samples).unwrap();
        assert!(chart(&samples).is_some_and(|chart| chart.svg.contains("live, p99")));
        assert_eq!(chart(&samples[..1]), None);
    }
}
