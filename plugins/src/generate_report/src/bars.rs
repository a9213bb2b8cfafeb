//! A bar chart drawn as a table of coloured boxes, so it prints well and needs no scripts or images.

use std::fmt::Write;

use sales::Amount;

use crate::html::{Text, money};

pub(crate) struct Bar<'a> {
    pub(crate) label: &'a str,
    pub(crate) amount: Amount,
}

/// Draws a chart. The bar with the largest absolute amount fills its width.
pub(crate) fn chart(caption: &str, bars: &[Bar<'_>]) -> String {
    let longest = bars.iter().map(|bar| bar.amount.cents().unsigned_abs()).max().unwrap_or(0).max(1);
    let mut html = format!("<table class=\"chart\">\n<caption>{}</caption>\n", Text(caption));
    for Bar { label, amount } in bars {
        // The width is in tenths of a percent.
        let width = amount.cents().unsigned_abs().saturating_mul(1_000) / longest;
        let side = if amount.cents() < 0 { "below" } else { "above" };
        let _ = writeln!(
            html,
            "<tr><th scope=\"row\">{}</th><td><span class=\"{side}\" style=\"width:{}.{}%\"></span></td><td>{}</td></tr>",
            Text(label),
            width / 10,
            width % 10,
            money(*amount)
        );
    }
    html.push_str("</table>\n");
    html
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bar(label: &str, amount: &str) -> (String, Amount) {
        (label.into(), Amount::new(amount.parse().unwrap()).unwrap())
    }

    fn widths(bars: &[(String, Amount)]) -> Vec<String> {
        let bars: Vec<Bar<'_>> = bars.iter().map(|(label, amount)| Bar { label, amount: *amount }).collect();
        let html = chart("c", &bars);
        html.split("class=\"")
            .skip(2)
            .map(|rest| rest.split("\"></span>").next().unwrap().replace("\" style=\"width:", " "))
            .collect()
    }

    #[test]
    fn the_longest_bar_fills_the_chart() {
        assert_eq!(
            widths(&[bar("a", "50"), bar("b", "-200"), bar("c", "0.30"), bar("d", "0")]),
            ["above 25.0%", "below 100.0%", "above 0.1%", "above 0.0%"]
        );
    }

    #[test]
    fn nothing_and_very_much_can_be_drawn() {
        assert!(widths(&[]).is_empty());
        assert_eq!(widths(&[bar("a", "0")]), ["above 0.0%"]);
        assert_eq!(widths(&[bar("a", "92233720368547758.07")]), ["above 100.0%"]);
    }
}
