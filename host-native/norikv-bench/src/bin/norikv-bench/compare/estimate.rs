//! The ratio of two builds over several rounds, and its uncertainty.

use serde::Serialize;

/// The geometric means over the rounds, in which a factor and its inverse cancel.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Estimate {
    /// Before and after.
    pub(super) cpu_us: [f64; 2],
    /// After ÷ before − 1.
    pub(super) change: f64,
    /// The ratio lies within the factor 1 + `margin` of its estimate, with 95 % confidence.
    pub(super) margin: f64,
}

impl Estimate {
    /// Student's t-interval over the logarithms of the ratios of at least two `rounds`.
    pub(super) fn of(rounds: &[[f64; 2]]) -> Self {
        let count = rounds.len() as f64;
        let mean = |of: &dyn Fn(&[f64; 2]) -> f64| rounds.iter().map(of).sum::<f64>() / count;
        let log_ratio = |[before, after]: &[f64; 2]| (after / before).ln();
        let centre = mean(&log_ratio);
        let variance = mean(&|round| (log_ratio(round) - centre).powi(2)) * count / (count - 1.0);
        let freedom = rounds.len() - 1;
        let listed = T_975.iter().rev().find(|(listed, _)| *listed <= freedom);
        let t = listed.map_or(f64::INFINITY, |(_, t)| *t);
        Self {
            cpu_us: [0, 1].map(|build| mean(&|round| round[build].ln()).exp()),
            change: centre.exp_m1(),
            margin: (t * (variance / count).sqrt()).exp_m1(),
        }
    }
}

/// The 97.5 % quantile of Student's t by degrees of freedom. Between two rows the wider one counts.
const T_975: [(usize, f64); 11] = [
    (1, 12.71),
    (2, 4.30),
    (3, 3.18),
    (4, 2.78),
    (5, 2.57),
    (6, 2.45),
    (7, 2.36),
    (9, 2.26),
    (15, 2.13),
    (30, 2.04),
    (60, 2.00),
];

#[cfg(test)]
mod tests;
