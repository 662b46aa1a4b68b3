//! One chart with a panel for each figure, and a line for each strategy.

use std::error::Error;

use plotters::{
    prelude::{ChartBuilder, Circle, IntoDrawingArea as _, PathElement, SVGBackend, Text},
    style::{Color as _, WHITE},
};

use super::simulation::{FIGURES, LOSS_PERCENTS, STRATEGIES};
use crate::report::chart::{COLORS, FONT};

/// Returns the SVG document. `results` is indexed by strategy, loss and figure.
pub(super) fn draw(results: &[[[f64; 4]; 4]; 4]) -> Result<String, Box<dyn Error>> {
    let mut svg = String::new();
    let area = SVGBackend::with_string(&mut svg, (860, 640)).into_drawing_area();
    area.fill(&WHITE)?;
    let (legend, panels) = area.split_vertically(40);
    for ((strategy, color), x) in STRATEGIES.iter().zip(COLORS).zip((60..).step_by(180)) {
        legend.draw(&PathElement::new(
            [(x, 22), (x + 24, 22)],
            color.stroke_width(3),
        ))?;
        legend.draw(&Text::new(strategy.name, (x + 30, 16), FONT))?;
    }
    for (figure, panel) in panels.split_evenly((2, 2)).into_iter().enumerate() {
        let top = results
            .as_flattened()
            .iter()
            .map(|row| row[figure])
            .fold(0.0, f64::max);
        let mut chart = ChartBuilder::on(&panel)
            .caption(
                format!("{}, {}", FIGURES[figure].0, FIGURES[figure].1),
                FONT,
            )
            .margin(12)
            .margin_right(24)
            .x_label_area_size(45)
            .y_label_area_size(55)
            .build_cartesian_2d(0..LOSS_PERCENTS.len() - 1, 0.0..1.1 * top)?;
        chart
            .configure_mesh()
            .light_line_style(WHITE)
            .x_desc("Packet loss")
            .x_label_formatter(&|index| format!("{}%", LOSS_PERCENTS[*index]))
            .y_labels(6)
            .label_style(FONT)
            .draw()?;
        for (rows, color) in results.iter().zip(COLORS) {
            let points: Vec<_> = rows.iter().map(|row| row[figure]).enumerate().collect();
            chart.draw_series(
                points
                    .iter()
                    .map(|point| Circle::new(*point, 3, color.filled())),
            )?;
            chart.draw_series([PathElement::new(points, color.stroke_width(2))])?;
        }
    }
    area.present()?;
    drop((area, legend, panels));
    Ok(svg)
}
