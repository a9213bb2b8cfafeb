//! Spreadsheets and tokens.

use calamine::{Reader, Xlsx};
use jobq_guest::{Context, Result};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use rust_xlsxwriter::{Format, Workbook};
use serde_json::{Value, json};

use crate::Check;

pub fn rust_xlsxwriter(check: Check, _: &Context) -> Result<Vec<Vec<String>>> {
    let path = format!("{}/orders.xlsx", check.dir);
    let mut workbook = Workbook::new();
    let sheet = workbook.add_worksheet().set_name("Orders")?;
    sheet.write_row_with_format(0, 0, ["Item", "Price"], &Format::new().set_bold())?;
    sheet.write(1, 0, "Tee & Gebäck")?;
    sheet.write(1, 1, 9.5)?;
    workbook.save(&path)?;

    let mut saved: Xlsx<_> = calamine::open_workbook(&path)?;
    let cells = saved.worksheet_range("Orders")?;
    Ok(cells.rows().map(|row| row.iter().map(ToString::to_string).collect()).collect())
}

pub fn jsonwebtoken(_: Check, _: &Context) -> Result<Value> {
    let secret = b"a secret that has at least 32 bytes";
    let encoding_key = EncodingKey::from_secret(secret)?;
    let decoding_key = DecodingKey::from_secret(secret)?;
    let validation = Validation::new(Algorithm::HS256);
    let sign = |exp: u64| jsonwebtoken::encode(&Header::default(), &json!({"exp": exp}), &encoding_key);
    let verify = |token: &str| jsonwebtoken::decode::<Value>(token, &decoding_key, &validation);

    let token = sign(4_000_000_000)?;
    let claims = verify(&token)?.claims;
    let expired = verify(&sign(1)?).err().map(|error| format!("{:?}", error.kind()));
    Ok(json!({"token": token, "claims": claims, "expired": expired}))
}
