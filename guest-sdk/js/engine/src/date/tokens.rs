//! Splits a date string into numbers, words and symbols.

use std::iter::Peekable;
use std::str::Chars;

const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// The digits of a number that count, after its leading zeros.
const SIGNIFICANT_DIGITS: usize = 9;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Token {
    Number(Number),
    /// One of `:+-.)`.
    Symbol(char),
    Word(Word),
    Space,
    /// Any other punctuation, or a comment in parentheses.
    Ignored,
    End,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Number {
    pub(super) value: i64,
    pub(super) digits: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Word {
    /// From 1 to 12.
    Month(i64),
    /// `AM` or `PM`, as the hours to add.
    HalfDay(i64),
    /// A zone's offset in hours.
    Zone(i64),
    Z,
    T,
    Unknown,
}

pub(super) struct Tokens<'a> {
    chars: Peekable<Chars<'a>>,
    next: Token,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut tokens = Self { chars: text.chars().peekable(), next: Token::End };
        tokens.next = tokens.scan();
        tokens
    }

    pub(super) fn peek(&self) -> Token {
        self.next
    }

    pub(super) fn next(&mut self) -> Token {
        let following = self.scan();
        std::mem::replace(&mut self.next, following)
    }

    /// Takes the next token if it is `symbol`.
    pub(super) fn skip(&mut self, symbol: char) -> bool {
        let is_next = self.next == Token::Symbol(symbol);
        if is_next {
            self.next();
        }
        is_next
    }

    /// Takes the next token if it is a number.
    pub(super) fn number(&mut self) -> Option<Number> {
        let Token::Number(number) = self.next else { return None };
        self.next();
        Some(number)
    }

    fn scan(&mut self) -> Token {
        let Some(&first) = self.chars.peek() else { return Token::End };
        if first.is_ascii_digit() {
            return Token::Number(self.scan_number());
        }
        if is_letter(first) {
            return Token::Word(self.scan_word());
        }

        self.chars.next();
        match first {
            '\0' => Token::End,
            ':' | '+' | '-' | '.' | ')' => Token::Symbol(first),
            '(' => {
                self.skip_comment();
                Token::Ignored
            }
            _ if is_space(first) || first == '\n' || first == '\r' => Token::Space,
            _ => Token::Ignored,
        }
    }

    fn scan_number(&mut self) -> Number {
        let mut number = Number { value: 0, digits: 0 };
        let mut significant = 0;
        while let Some(digit) = self.chars.next_if(char::is_ascii_digit) {
            number.digits += 1;
            if significant < SIGNIFICANT_DIGITS {
                number.value = 10 * number.value + i64::from(digit as u8 - b'0');
            }
            if number.value > 0 {
                significant += 1;
            }
        }
        number
    }

    fn scan_word(&mut self) -> Word {
        let mut word = String::new();
        while let Some(letter) = self.chars.next_if(|letter| is_letter(*letter)) {
            word.push(letter.to_ascii_lowercase());
        }
        if let Some(index) = MONTHS.iter().position(|month| word.starts_with(month)) {
            return Word::Month(index as i64 + 1);
        }
        match word.as_str() {
            "am" => Word::HalfDay(0),
            "pm" => Word::HalfDay(12),
            "ut" | "utc" | "gmt" => Word::Zone(0),
            "edt" => Word::Zone(-4),
            "est" | "cdt" => Word::Zone(-5),
            "cst" | "mdt" => Word::Zone(-6),
            "mst" | "pdt" => Word::Zone(-7),
            "pst" => Word::Zone(-8),
            "z" => Word::Z,
            "t" => Word::T,
            _ => Word::Unknown,
        }
    }

    fn skip_comment(&mut self) {
        let mut depth = 1;
        while depth > 0 {
            match self.chars.next_if(|next| *next != '\0') {
                Some('(') => depth += 1,
                Some(')') => depth -= 1,
                Some(_) => {}
                None => return,
            }
        }
    }
}

fn is_letter(char: char) -> bool {
    char >= 'A' && !is_space(char)
}

/// ECMAScript's white space, which doesn't include line terminators.
fn is_space(char: char) -> bool {
    let is_excluded = matches!(char, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}');
    char == '\u{feff}' || (char.is_whitespace() && !is_excluded)
}
