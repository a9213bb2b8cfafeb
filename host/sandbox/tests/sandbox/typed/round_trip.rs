//! Random values of random types pass through a guest unchanged.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;
use serde_json::json;

use super::guests::Echo;

/// Returns the JSON of a random value, exactly as a result would have it.
type Values = Box<dyn Fn(&mut Rng) -> String + Send + Sync>;

/// A type in WIT, and its values.
struct Type {
    wit: String,
    values: Values,
}

impl Type {
    fn new(wit: impl Into<String>, values: impl Fn(&mut Rng) -> String + Send + Sync + 'static) -> Self {
        Self { wit: wit.into(), values: Box::new(values) }
    }
}

/// Makes types, and collects the definitions of those that need names.
struct Generator {
    rng: Rng,
    definitions: Vec<String>,
}

impl Generator {
    fn any(&mut self, depth: u32) -> Type {
        let kind = if depth == 0 { self.rng.u32(0..7) } else { self.rng.u32(0..19) };
        match kind {
            0 => Type::new("bool", |rng| rng.bool().to_string()),
            1 | 2 => integer(self.rng.bool(), 8 << self.rng.u32(0..4)),
            3 if self.rng.bool() => Type::new("f32", |rng| float(f32::from_bits(bits(rng, 32) as u32))),
            3 => Type::new("f64", |rng| float(f64::from_bits(bits(rng, 64)))),
            4 if self.rng.bool() => Type::new("char", |rng| json!(letter(rng)).to_string()),
            4 => Type::new("string", |rng| {
                json!((0..rng.u32(0..9)).map(|_| letter(rng)).collect::<String>()).to_string()
            }),
            5 => self.flags(),
            6 => self.enumeration(),
            7 | 8 => list(self.any(depth - 1)),
            9 => list(integer(false, 8)),
            10 | 11 => option(self.any(depth - 1)),
            12 => option(option(self.any(depth - 1))),
            13 => tuple(self.several(depth)),
            14 | 15 => self.record(depth),
            16 | 17 => self.variant(depth),
            _ => self.result(depth),
        }
    }

    fn several(&mut self, depth: u32) -> Vec<Type> {
        (0..self.rng.u32(1..5)).map(|_| self.any(depth - 1)).collect()
    }

    fn payload(&mut self, depth: u32) -> Option<Type> {
        if self.rng.u32(0..3) == 0 { None } else { Some(self.any(depth - 1)) }
    }

    fn define(&mut self, keyword: &str, parts: impl Iterator<Item = String>) -> String {
        let name = format!("t{}", self.definitions.len());
        self.definitions.push(format!("{keyword} {name} {{ {} }}", joined(parts)));
        name
    }

    fn flags(&mut self) -> Type {
        let count = self.rng.u32(1..=32);
        let name = self.define("flags", (0..count).map(|number| format!("flag-n{number}")));
        Type::new(name, move |rng| {
            let bits = rng.u32(..);
            let set = (0..count).filter(|number| bits >> number & 1 == 1);
            format!("[{}]", joined(set.map(|number| format!(r#""flag-n{number}""#))))
        })
    }

    fn enumeration(&mut self) -> Type {
        let count = self.rng.u32(1..400);
        let name = self.define("enum", (0..count).map(|number| format!("case-n{number}")));
        Type::new(name, move |rng| format!(r#""case-n{}""#, rng.u32(0..count)))
    }

    fn record(&mut self, depth: u32) -> Type {
        let types = self.several(depth);
        let name = self.define("record", types.iter().enumerate().map(|(number, ty)| format!("n{number}: {}", ty.wit)));
        Type::new(name, move |rng| {
            let fields = types.iter().enumerate().map(|(number, ty)| format!(r#""n{number}":{}"#, (ty.values)(rng)));
            format!("{{{}}}", joined(fields))
        })
    }

    /// The cases have the names that results and options use.
    fn variant(&mut self, depth: u32) -> Type {
        let names = &["some", "ok", "err", "none"][..self.rng.usize(1..=4)];
        let cases: Vec<_> = names.iter().map(|name| (*name, self.payload(depth))).collect();
        let declared = cases.iter().map(|(name, payload)| match payload {
            Some(ty) => format!("{name}({})", ty.wit),
            None => (*name).to_owned(),
        });
        one_of(self.define("variant", declared), cases)
    }

    fn result(&mut self, depth: u32) -> Type {
        let ok = self.payload(depth);
        let err = self.payload(depth);
        let wit = match (&ok, &err) {
            (None, None) => "result".to_owned(),
            (Some(ok), None) => format!("result<{}>", ok.wit),
            (None, Some(err)) => format!("result<_, {}>", err.wit),
            (Some(ok), Some(err)) => format!("result<{}, {}>", ok.wit, err.wit),
        };
        one_of(wit, vec![("ok", ok), ("err", err)])
    }
}

/// Returns `count` random bits, often those of an extreme value.
fn bits(rng: &mut Rng, count: u32) -> u64 {
    let mask = u64::MAX >> (64 - count);
    let top = 1 << (count - 1);
    let infinity = if count == 32 { f32::INFINITY.to_bits().into() } else { f64::INFINITY.to_bits() };
    let extremes = [0, 1, mask, top, top - 1, infinity, top | infinity, (1 << 53) - 1, 1 << 53];
    mask & if rng.bool() { rng.u64(..) } else { rng.choice(extremes).unwrap() }
}

fn integer(is_signed: bool, count: u32) -> Type {
    Type::new(format!("{}{count}", if is_signed { "s" } else { "u" }), move |rng| {
        let mut number = i128::from(bits(rng, count));
        if is_signed && number >> (count - 1) == 1 {
            number -= 1 << count;
        }
        if number.abs() < 1 << 53 { number.to_string() } else { format!(r#""{number}""#) }
    })
}

fn float<F: Copy + Into<f64> + serde::Serialize>(number: F) -> String {
    match number.into() {
        f64::INFINITY => r#""Infinity""#.to_owned(),
        f64::NEG_INFINITY => r#""-Infinity""#.to_owned(),
        wide if wide.is_nan() => r#""NaN""#.to_owned(),
        _ => serde_json::to_string(&number).unwrap(),
    }
}

fn letter(rng: &mut Rng) -> char {
    if rng.bool() { rng.char(..) } else { rng.char(..='\u{7f}') }
}

fn list(item: Type) -> Type {
    if item.wit == "u8" {
        let bytes = |rng: &mut Rng| (0..rng.u32(0..9)).map(|_| rng.u8(..)).collect::<Vec<_>>();
        return Type::new("list<u8>", move |rng| format!(r#""{}""#, STANDARD.encode(bytes(rng))));
    }
    Type::new(format!("list<{}>", item.wit), move |rng| {
        format!("[{}]", joined((0..rng.u32(0..4)).map(|_| (item.values)(rng))))
    })
}

fn option(inner: Type) -> Type {
    Type::new(format!("option<{}>", inner.wit), move |rng| {
        if rng.u32(0..3) == 0 {
            "null".to_owned()
        } else if inner.wit.starts_with("option") {
            format!(r#"{{"some":{}}}"#, (inner.values)(rng))
        } else {
            (inner.values)(rng)
        }
    })
}

fn tuple(types: Vec<Type>) -> Type {
    let wit = format!("tuple<{}>", joined(types.iter().map(|ty| ty.wit.clone())));
    Type::new(wit, move |rng| format!("[{}]", joined(types.iter().map(|ty| (ty.values)(rng)))))
}

fn one_of(wit: String, cases: Vec<(&'static str, Option<Type>)>) -> Type {
    Type::new(wit, move |rng| match rng.choice(&cases).unwrap() {
        (name, Some(ty)) => format!(r#"{{"{name}":{}}}"#, (ty.values)(rng)),
        (name, None) => format!(r#""{name}""#),
    })
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    parts.collect::<Vec<_>>().join(",")
}

#[gate_test]
async fn random_values_come_back_unchanged() {
    for seed in 0..100 {
        let mut generator = Generator { rng: Rng::with_seed(seed), definitions: Vec::new() };
        let ty = tuple(generator.several(5));
        let definitions = generator.definitions.join("\n");
        let echo = Echo::of(&definitions, &ty.wit);
        for _ in 0..30 {
            let value = (ty.values)(&mut generator.rng);
            assert_eq!(echo.call(&value).await, Ok(value), "seed {seed}: {}\n{definitions}", ty.wit);
        }
    }
}
