//! Money as an exact decimal number.

use std::fmt;
use std::ops::AddAssign;

use rust_decimal::Decimal;

/// Exact to 28 significant digits. Displayed with two decimals, or more if it needs them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount(Decimal);

impl Amount {
    /// Returns `None` if the value has more than 17 digits before its fraction.
    pub fn new(value: Decimal) -> Option<Amount> {
        if value.abs() < Decimal::from(10_u64.pow(17)) { Some(Amount(value.normalize())) } else { None }
    }

    /// Adds the absolute value of `other`. Returns `None` if the sum would have to be rounded.
    pub(crate) fn add_magnitude(self, other: Amount) -> Option<Amount> {
        let sum = self.0.checked_add(other.0.abs())?;
        // `Decimal` silently drops decimals from a sum that has too many digits.
        let is_exact = sum.scale() >= self.0.scale().max(other.0.scale());
        if is_exact { Some(Amount(sum)) } else { None }
    }

    /// The amount in hundredths, rounded towards zero.
    pub fn cents(self) -> i128 {
        self.0.mantissa() * 100 / 10_i128.pow(self.0.scale())
    }
}

impl AddAssign for Amount {
    fn add_assign(&mut self, other: Amount) {
        self.0 += other.0;
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut value = self.0.normalize();
        value.rescale(value.scale().max(2));
        value.fmt(f)
    }
}

/// Serializes as a string, because most JSON parsers turn numbers into binary floats.
impl serde::Serialize for Amount {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_at_least_two_decimals() {
        for (text, shown, cents) in
            [("-0", "0.00", 0), ("12.5", "12.50", 1250), ("-0.0700", "-0.07", -7), ("1.239", "1.239", 123)]
        {
            let amount = Amount::new(text.parse().unwrap()).unwrap();
            assert_eq!((amount.to_string(), amount.cents()), (shown.into(), cents));
        }
    }
}
