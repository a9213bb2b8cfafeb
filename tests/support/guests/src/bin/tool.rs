//! A command-line program that runs the commands in its arguments, in order. It exits with 1 at the first error.

use std::error::Error;
use std::io::{self, Write};
use std::time::Duration;
use std::{env, fs, process, thread};

fn main() -> Result<(), Box<dyn Error>> {
    let mut args = env::args().skip(1);
    let mut stdout = io::stdout();
    let mut open = Vec::new();
    while let Some(command) = args.next() {
        let mut operand = || args.next().ok_or("an operand is missing");
        match command.as_str() {
            "argv" => return Ok(serde_json::to_writer(stdout, &Vec::from_iter(env::args()))?),
            "cat" => drop(io::copy(&mut io::stdin(), &mut stdout)?),
            "print" => write!(stdout, "{}", operand()?)?,
            "bytes" => stdout.write_all(&bytes(operand()?.parse()?))?,
            "stderr" => eprintln!("{}", operand()?),
            "sleep" => thread::sleep(Duration::from_millis(operand()?.parse()?)),
            "exit" => process::exit(operand()?.parse()?),
            "write" => fs::write(operand()?, bytes(operand()?.parse()?))?,
            "size" => write!(stdout, "{} ", fs::read(operand()?)?.len())?,
            "count" => write!(stdout, "{} ", fs::read_dir(operand()?)?.count())?,
            "mkdir" => fs::create_dir(operand()?)?,
            "link" => fs::hard_link(operand()?, operand()?)?,
            "rename" => fs::rename(operand()?, operand()?)?,
            "hold" => {
                let path = operand()?;
                for _ in 0..operand()?.parse()? {
                    open.push(fs::File::open(&path)?);
                }
            }
            _ => return Err(format!("unknown command {command}").into()),
        }
        stdout.flush()?;
    }
    Ok(())
}

/// Returns the bytes 0 to 250, repeated.
fn bytes(len: usize) -> Vec<u8> {
    (0..=250).cycle().take(len).collect()
}
