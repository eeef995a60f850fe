//! Formats numbers for the tables.

/// Formats `figure` with thousands separators and about three significant digits, which is the
/// precision of the measurements.
#[must_use]
pub fn short(figure: f64) -> String {
    match figure {
        figure if figure >= 1_000.0 => {
            let digits = format!("{figure:.0}");
            let mut text = String::new();
            for (at, digit) in digits.chars().enumerate() {
                if at > 0 && (digits.len() - at) % 3 == 0 {
                    text.push(',');
                }
                text.push(digit);
            }
            text
        }
        figure if figure >= 100.0 => format!("{figure:.0}"),
        figure if figure >= 10.0 => format!("{figure:.1}"),
        figure => format!("{figure:.2}"),
    }
}

#[cfg(test)]
mod tests;
