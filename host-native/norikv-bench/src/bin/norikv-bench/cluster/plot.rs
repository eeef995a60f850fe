//! Draws the results as SVG: a column for each workload, and a line for each system.

use anyhow::Result;
use plotters::coord::Shift;
use plotters::prelude::*;

use super::args::Workload;
use super::load::Cell;
use super::report::Report;

/// The title of a row of charts, and its value in one round.
type Measure = (&'static str, fn(&Cell) -> f64);

const MEASURES: [Measure; 2] = [
    ("requests per second", Cell::per_second),
    ("CPU µs per request", |cell| cell.used().cpu_us),
];

/// Returns `None` if no workload with clients has results.
pub(super) fn svg(report: &Report) -> Result<Option<String>> {
    let has_results = |workload: &Workload| report.rows.iter().any(|row| row.workload == *workload);
    let workloads = Vec::from_iter(Workload::OF_CLIENTS.into_iter().filter(has_results));
    if workloads.is_empty() {
        return Ok(None);
    }
    let mut svg = String::new();
    {
        let size = (360 * u32::try_from(workloads.len())?, 480);
        let page = SVGBackend::with_string(&mut svg, size).into_drawing_area();
        page.fill(&WHITE)?;
        for (column, workload) in page
            .split_evenly((1, workloads.len()))
            .iter()
            .zip(workloads)
        {
            for (area, measure) in column
                .split_evenly((MEASURES.len(), 1))
                .iter()
                .zip(MEASURES)
            {
                draw(area, report, workload, measure)?;
            }
        }
        page.present()?;
    }
    Ok(Some(svg))
}

/// Draws the median of each system, with a bar from its lowest round to its highest.
fn draw(
    area: &DrawingArea<SVGBackend<'_>, Shift>,
    report: &Report,
    workload: Workload,
    (title, value): Measure,
) -> Result<()> {
    let rows = || report.rows.iter().filter(|row| row.workload == workload);
    let top = rows()
        .flat_map(|row| &row.rounds)
        .map(value)
        .fold(1.0, f64::max);
    let ticks = Vec::from_iter(report.clients.iter().copied().map(f64::from));
    let right = 2.0 * ticks.iter().copied().fold(1.0, f64::max);
    let mut chart = ChartBuilder::on(area)
        .caption(
            format!("{}: {title}", workload.operation()),
            ("sans-serif", 18),
        )
        .margin(8)
        .x_label_area_size(32)
        .y_label_area_size(48)
        .build_cartesian_2d(
            (0.5..right).log_scale().with_key_points(ticks),
            0.0..top * 1.2,
        )?;
    chart
        .configure_mesh()
        .disable_mesh()
        .x_desc("clients")
        .x_label_formatter(&|clients| format!("{clients:.0}"))
        .y_labels(5)
        .y_label_formatter(&|value| format!("{value:.0}"))
        .draw()?;
    for (system, colour) in report.systems.iter().zip(COLOURS.into_iter().cycle()) {
        let points = rows()
            .filter(|row| row.system == *system)
            .filter_map(|row| Some((f64::from(row.clients), row.spread(value)?)));
        let points = Vec::from_iter(points);
        if points.is_empty() {
            continue;
        }
        chart.draw_series(points.iter().map(|(clients, rounds)| {
            PathElement::new([(*clients, rounds.min), (*clients, rounds.max)], colour)
        }))?;
        let medians = points
            .iter()
            .map(|(clients, rounds)| (*clients, rounds.median));
        chart.draw_series(
            medians
                .clone()
                .map(|point| Circle::new(point, 3, colour.filled())),
        )?;
        let stroke = colour.stroke_width(2);
        chart
            .draw_series([PathElement::new(Vec::from_iter(medians), stroke)])?
            .label(system)
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 20, y)], stroke));
    }
    chart
        .configure_series_labels()
        .position(SeriesLabelPosition::UpperMiddle)
        .draw()?;
    Ok(())
}

/// Okabe and Ito's palette, which colour-blind readers can distinguish.
const COLOURS: [RGBColor; 8] = [
    RGBColor(0, 114, 178),
    RGBColor(213, 94, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(230, 159, 0),
    RGBColor(86, 180, 233),
    RGBColor(0, 0, 0),
    RGBColor(240, 228, 66),
];
