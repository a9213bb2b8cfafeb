//! Formats text and numbers for HTML.

use std::fmt;

use sales::Amount;

/// Displays untrusted text with the special characters of HTML escaped.
pub(crate) struct Text<'a>(pub(crate) &'a str);

impl fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for c in self.0.chars() {
            match c {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                // Control characters are invalid or invisible in HTML.
                control if control.is_control() && control != '\n' => f.write_str("\u{fffd}")?,
                other => write!(f, "{other}")?,
            }
        }
        Ok(())
    }
}

/// Formats an amount with commas between the thousands.
pub(crate) fn money(amount: Amount) -> String {
    let text = amount.to_string();
    let sign = if text.starts_with('-') { "-" } else { "" };
    let digits = &text[sign.len()..];
    let whole = digits.split('.').next().unwrap_or(digits);
    let fraction = &digits[whole.len()..];
    format!("{sign}{}{fraction}", thousands(whole))
}

/// Formats a count with commas between the thousands.
pub(crate) fn count(number: u64) -> String {
    thousands(&number.to_string())
}

fn thousands(digits: &str) -> String {
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_in_a_text_is_html() {
        assert_eq!(
            Text("<script>alert('x')</script> & \"y\" \0 ñ").to_string(),
            "&lt;script&gt;alert(&#39;x&#39;)&lt;/script&gt; &amp; &quot;y&quot; \u{fffd} ñ"
        );
    }

    #[test]
    fn thousands_are_set_apart() {
        for (text, shown) in
            [("0", "0.00"), ("-999.5", "-999.50"), ("1000", "1,000.00"), ("-1234567.89", "-1,234,567.89")]
        {
            assert_eq!(money(Amount::new(text.parse().unwrap()).unwrap()), shown);
        }
        assert_eq!([count(0), count(999), count(1_000_000)], ["0", "999", "1,000,000"]);
    }
}
