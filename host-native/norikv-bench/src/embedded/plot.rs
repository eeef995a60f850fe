//! Draws the engine comparison as an SVG chart.
//!
//! Each workload has a block with a bar for each other engine, on a logarithmic scale. The left
//! chart shows our throughput divided by the other engine's; the right one shows the other engine's
//! processor time divided by ours. Bars to the right of the middle line mean that ours is better.

use anyhow::{Result, anyhow};
use plotters::prelude::*;

use super::tables::{measures_an_engine, workload_label};
use super::{Report, Row};

impl Report {
    /// Draws the throughput and processor time ratios as SVG.
    ///
    /// # Errors
    /// When drawing fails, or the number of rows does not fit into a `u32`.
    pub fn svg(&self) -> Result<String> {
        let others: Vec<&str> = self.others().collect();
        let workloads = self.workloads().into_iter();
        let workloads: Vec<_> = workloads.filter(measures_an_engine).collect();
        let bars = others.len() + 1;
        let rows = u32::try_from(workloads.len() * bars)?;
        let height = rows * BAR + 90;
        let mut svg = String::new();
        {
            let area = SVGBackend::with_string(&mut svg, (WIDTH, height)).into_drawing_area();
            let drawn = area.fill(&WHITE).and_then(|()| {
                let (left, right) = area.split_horizontally(WIDTH / 2);
                for (area, figure) in [(left, &THROUGHPUT), (right, &CPU)] {
                    draw(&area, self, figure, &others, &workloads)?;
                }
                area.present()
            });
            drawn.map_err(|error| anyhow!("{error}"))?;
        }
        Ok(svg)
    }
}

/// A ratio of two engines' figures; above 1 ours is better.
struct Ratio {
    name: &'static str,
    of: fn(&Row, &Row) -> f64,
}

const THROUGHPUT: Ratio = Ratio {
    name: "throughput relative to other engines",
    of: |ours, theirs| ours.per_second.median / theirs.per_second.median,
};
const CPU: Ratio = Ratio {
    name: "CPU efficiency relative to other engines",
    of: |ours, theirs| theirs.cpu_us.median / ours.cpu_us.median,
};

fn draw<'a>(
    area: &DrawingArea<SVGBackend<'a>, plotters::coord::Shift>,
    report: &Report,
    figure: &Ratio,
    others: &[&str],
    workloads: &[(&str, u32)],
) -> Result<(), DrawingAreaErrorKind<<SVGBackend<'a> as DrawingBackend>::ErrorType>> {
    // The row of the first bar of a block.
    let top_of = |block: usize| (block * (others.len() + 1)) as f64;
    let rows = top_of(workloads.len());
    let title = format!("{}: {}", report.ours(), figure.name);
    let mut chart = ChartBuilder::on(area)
        .caption(title, ("sans-serif", 18))
        .margin(12)
        .x_label_area_size(36)
        .y_label_area_size(120)
        .build_cartesian_2d(-SCALE..SCALE, rows..0.0)?;
    chart
        .configure_mesh()
        .disable_y_mesh()
        .x_max_light_lines(0)
        .y_labels(2)
        .y_label_formatter(&|_row| String::new())
        .x_labels(9)
        .x_label_formatter(&|power| format!("× {}", 2_f64.powf(*power)))
        .draw()?;
    for (at, other) in others.iter().enumerate() {
        let colour = COLOURS[at % COLOURS.len()];
        let mut boxes = Vec::new();
        for (block, workload) in workloads.iter().enumerate() {
            let pair = report.row(*workload, report.ours());
            let Some((ours, theirs)) = pair.zip(report.row(*workload, other)) else {
                continue;
            };
            let power = (figure.of)(ours, theirs).log2().clamp(-SCALE, SCALE);
            let top = top_of(block) + at as f64;
            boxes.push(Rectangle::new(
                [(0.0, top), (power, top + 1.0)],
                colour.filled(),
            ));
        }
        chart
            .draw_series(boxes)?
            .label(*other)
            .legend(move |(x, y)| Rectangle::new([(x, y - 4), (x + 12, y + 4)], colour.filled()));
    }
    let label = ("sans-serif", 12).into_font().color(&BLACK);
    for (block, workload) in workloads.iter().enumerate() {
        let (_, y) = chart.backend_coord(&(0.0, top_of(block)));
        area.draw_text(&workload_label(*workload), &label, (14, y + 4))?;
    }
    chart
        .configure_series_labels()
        .background_style(WHITE)
        .border_style(BLACK)
        .position(SeriesLabelPosition::UpperLeft)
        .draw()?;
    Ok(())
}

/// Range of the scale on each side, in powers of two.
const SCALE: f64 = 4.0;
const WIDTH: u32 = 1_360;
/// Height of a bar.
const BAR: u32 = 9;
const COLOURS: [RGBColor; 4] = [
    RGBColor(31, 119, 180),
    RGBColor(214, 120, 40),
    RGBColor(80, 150, 90),
    RGBColor(150, 90, 160),
];
