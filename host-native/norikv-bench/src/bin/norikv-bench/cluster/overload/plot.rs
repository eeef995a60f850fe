//! Draws the curves as SVG: a row for each workload and limit, and a line for each system.

use anyhow::Result;
use plotters::coord::Shift;
use plotters::prelude::*;

use super::report::{Curve, Point, p99_ms};
use super::{System, name_of};

/// A column's title, and its value at a point that has one.
type Column = (&'static str, fn(&Point) -> Option<f64>);

const COLUMNS: [Column; 3] = [
    ("goodput per second", |point| Some(point.goodput())),
    ("p99 of successes, ms", |point| {
        (point.goodput() > 0.0).then(|| p99_ms(&point.load.latencies))
    }),
    ("p99 of the small client, ms", |point| {
        Some(p99_ms(&point.small))
    }),
];

pub(super) fn svg(curves: &[Curve]) -> Result<String> {
    let rows = Vec::from_iter(curves.chunk_by(|one, next| one.case.title() == next.case.title()));
    let mut svg = String::new();
    {
        let size = (1_080, 200 * u32::try_from(rows.len())?);
        let page = SVGBackend::with_string(&mut svg, size).into_drawing_area();
        page.fill(&WHITE)?;
        let cells = rows
            .iter()
            .flat_map(|row| COLUMNS.map(|column| (row, column)));
        for (area, (row, column)) in page
            .split_evenly((rows.len(), COLUMNS.len()))
            .iter()
            .zip(cells)
        {
            draw(area, row, column)?;
        }
        page.present()?;
    }
    Ok(svg)
}

fn draw(
    area: &DrawingArea<SVGBackend<'_>, Shift>,
    curves: &[Curve],
    (title, value): Column,
) -> Result<()> {
    let points = || curves.iter().flat_map(|curve| &curve.points);
    let right = points().map(Point::factor).fold(1.0, f64::max);
    let top = points().filter_map(value).fold(1.0, f64::max);
    let mut chart = ChartBuilder::on(area)
        .caption(
            format!("{}: {title}", curves[0].case.title()),
            ("sans-serif", 16),
        )
        .margin(8)
        .x_label_area_size(32)
        .y_label_area_size(48)
        .build_cartesian_2d(0.0..right * 1.2, 0.0..top * 1.1)?;
    chart
        .configure_mesh()
        .disable_mesh()
        .x_desc("offered load / capacity")
        .y_labels(5)
        .y_label_formatter(&|value| format!("{value:.0}"))
        .draw()?;
    let mut previous_label_y = None;
    for curve in curves {
        let colour = match curve.case.system {
            System::Norikv => RGBColor(0, 114, 178),
            System::Etcd => RGBColor(213, 94, 0),
        };
        let line = Vec::from_iter(
            curve
                .points
                .iter()
                .filter_map(|point| Some((point.factor(), value(point)?))),
        );
        chart.draw_series(
            line.iter()
                .map(|point| Circle::new(*point, 3, colour.filled())),
        )?;
        if let Some(end) = line.last() {
            let (_, end_y) = chart.backend_coord(end);
            let label_y = previous_label_y.map_or(end_y, |taken| nearest_free_y(end_y, taken));
            previous_label_y = Some(label_y);
            let font = ("sans-serif", 14).into_font().color(&colour);
            let label = Text::new(name_of(&curve.case.system), (6, label_y - end_y - 8), font);
            chart.draw_series([EmptyElement::at(*end) + label])?;
        }
        chart.draw_series([PathElement::new(line, colour.stroke_width(2))])?;
    }
    Ok(())
}

/// The pixel row nearest to `wanted` at which a label does not overlap the one at `taken`.
fn nearest_free_y(wanted: i32, taken: i32) -> i32 {
    const LABEL_HEIGHT: i32 = 11;
    if wanted < taken {
        wanted.min(taken - LABEL_HEIGHT)
    } else {
        wanted.max(taken + LABEL_HEIGHT)
    }
}

#[test]
fn a_label_moves_only_if_it_would_overlap() {
    let placed = [20, 49, 50, 55, 80].map(|wanted| nearest_free_y(wanted, 50));
    assert_eq!(placed, [20, 39, 61, 61, 80]);
}
