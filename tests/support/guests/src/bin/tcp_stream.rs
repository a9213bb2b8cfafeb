//! Talks to a TCP server with nothing but the standard library: sends `{"to", "text"}`, and prints all that the server says.

use std::error::Error;
use std::io::{Read, Write, stdin};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

#[derive(serde::Deserialize)]
struct Payload {
    to: String,
    text: String,
}

fn main() -> Result<(), Box<dyn Error>> {
    let payload: Payload = serde_json::from_reader(stdin())?;
    let mut stream = TcpStream::connect(&payload.to)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(Duration::from_secs(60)))?;
    stream.write_all(payload.text.as_bytes())?;
    stream.shutdown(Shutdown::Write)?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    print!("{answer}");
    Ok(())
}
