//! Adds interruption points to guest code before it is compiled.
//!
//! wasmtime checks the epoch at function entries and loop headers, but not on return. A guest could recurse 100,000
//! frames deep and run long straight-line code in each frame on the way back, holding its thread for an hour. An empty
//! loop on every long path that follows a call prevents this. Most functions need none.
//!
//! Catching an exception is treated like returning from a call, because it also resumes a function without a check.
//!
//! This applies to wasmtime 48, and no upstream report is known. The empty loops can go when wasmtime bounds the code
//! that runs between two epoch checks.

use wasm_encoder::{Encode, Function, Section as _};
use wasmparser::{Catch, FunctionBody, Operator, Parser, Payload};

use super::error::LoadError;
use super::instances::Instances;
use super::offsets::{EMPTY_LOOP, GeneratedNames, Origin};
use super::overhead::{PassiveElements, has_huge_name};

/// The number of instructions that may run after a call returns before the epoch is checked. Returning through a
/// full stack, with this many slow instructions in every frame, takes about 0.4 seconds.
const MAX_UNCHECKED: usize = 500;

/// The maximum total number of catch clauses in the `try_table` blocks that enclose one instruction. When a guest
/// throws, wasmtime scans these clauses for every stack frame, and the scan can't be interrupted. With a full stack, it
/// takes about a second.
const MAX_CATCHES: usize = 1_000;

/// Adds interruption points to a component from [`componentize`](crate::componentize).
///
/// # Errors
///
/// Fails if `wasm` is malformed or has a shared memory, or if its instances would need too much host memory or time.
pub fn instrument(wasm: &[u8]) -> Result<Vec<u8>, LoadError> {
    instrument_from(wasm, Origin::Component)
}

/// Like [`instrument`], for a component that was made from `origin`.
pub(super) fn instrument_from(wasm: &[u8], origin: Origin) -> Result<Vec<u8>, LoadError> {
    let mut output = Rewriter::default();
    let mut instances = Instances::default();
    let mut passive_elements = PassiveElements::default();
    let mut names = GeneratedNames::default();
    for payload in Parser::new(0).parse_all(wasm) {
        let payload = payload?;
        passive_elements.count(&payload)?;
        instances.count(&payload)?;
        refuse_shared_memory(&payload)?;
        match &payload {
            Payload::CustomSection(section) if has_huge_name(section) => continue,
            Payload::Version { range, .. } => names = GeneratedNames::new(range.start, origin),
            Payload::CodeSectionEntry(body) => {
                let (code, insertions) = with_checks(body)?;
                names.add(body.range().start, &insertions);
                output.add_body(&code);
            }
            Payload::End(_) => {
                if let Some(section) = std::mem::take(&mut names).section() {
                    section.append_to(&mut output.current);
                }
            }
            _ => names.read(&payload),
        }
        output.copy(&payload, wasm);
    }
    Ok(output.current)
}

/// Returns a valid `component` without its custom sections, and with functions that do nothing but trap.
pub(super) fn without_code(component: &[u8]) -> Result<Vec<u8>, LoadError> {
    let mut trap = Function::new([]);
    trap.instructions().unreachable().end();
    let trap = trap.into_raw_body();

    let mut output = Rewriter::default();
    for payload in Parser::new(0).parse_all(component) {
        match payload? {
            Payload::CustomSection(_) => {}
            Payload::CodeSectionEntry(_) => output.add_body(&trap),
            payload => output.copy(&payload, component),
        }
    }
    Ok(output.current)
}

/// The engine accepts the threads proposal for its atomic instructions, which single-threaded programs contain too. On
/// a shared memory, `memory.atomic.wait` would block the thread where no timeout can interrupt it.
fn refuse_shared_memory(payload: &Payload<'_>) -> Result<(), LoadError> {
    if let Payload::MemorySection(memories) = payload {
        for memory in memories.clone() {
            if memory?.shared {
                return Err(LoadError::Threads);
            }
        }
    }
    Ok(())
}

/// Copies a component while it is parsed, with new bodies for its functions.
///
/// A section starts with its length, so its content is collected in `current` until the section is closed, and is then
/// appended to its parent.
#[derive(Default)]
struct Rewriter {
    current: Vec<u8>,
    parents: Vec<Vec<u8>>,
    /// The number of function bodies that remain to be added to the open code section.
    missing_bodies: u32,
}

impl Rewriter {
    /// Copies `payload` from `wasm`, unless it is the body of a function.
    fn copy(&mut self, payload: &Payload<'_>, wasm: &[u8]) {
        match (payload, payload.as_section()) {
            (Payload::Version { range, .. }, _) => self.current.extend(&wasm[range.clone()]),
            (Payload::ModuleSection { .. } | Payload::ComponentSection { .. }, Some((id, _))) => self.open(id),
            (Payload::End(_), _) => self.close(),
            (Payload::CodeSectionStart { count: count @ 1.., .. }, Some((id, _))) => {
                self.open(id);
                count.encode(&mut self.current);
                self.missing_bodies = *count;
            }
            (_, Some((id, range))) => {
                self.current.push(id);
                // The range is out of bounds only in a truncated file, and the parser reports that error next.
                wasm.get(range).unwrap_or_default().encode(&mut self.current);
            }
            (_, None) => {}
        }
    }

    fn add_body(&mut self, code: &[u8]) {
        code.encode(&mut self.current);
        self.missing_bodies -= 1;
        if self.missing_bodies == 0 {
            self.close();
        }
    }

    fn open(&mut self, id: u8) {
        self.current.push(id);
        self.parents.push(std::mem::take(&mut self.current));
    }

    fn close(&mut self) {
        if let Some(parent) = self.parents.pop() {
            std::mem::replace(&mut self.current, parent).encode(&mut self.current);
        }
    }
}

/// Returns the code of a function, with an empty loop inserted wherever more than `MAX_UNCHECKED` instructions could
/// otherwise run after a call without an epoch check. Also returns the offsets of those loops in the new code.
fn with_checks(body: &FunctionBody<'_>) -> Result<(Vec<u8>, Vec<usize>), LoadError> {
    let bytes = body.as_bytes();
    let mut reader = body.get_operators_reader()?;
    if bytes.len() <= MAX_UNCHECKED {
        return Ok((bytes.to_vec(), Vec::new()));
    }
    let mut flow = Flow::default();
    let mut output = Vec::with_capacity(bytes.len());
    let mut insertions = Vec::new();
    let mut copied = 0;
    while !reader.eof() {
        let position = reader.original_position() - body.range().start;
        let operator = reader.read()?;
        // The count of unchecked instructions restarts at 0 in a catch handler. Check the epoch before a throw, so that
        // a throw that is caught in the same function can't reset the count without a check.
        let throws = matches!(operator, Operator::Throw { .. } | Operator::ThrowRef);
        if flow.unchecked.is_some_and(|count| throws || count >= MAX_UNCHECKED) {
            flow.unchecked = None;
            output.extend(&bytes[copied..position]);
            insertions.push(output.len());
            output.extend(EMPTY_LOOP);
            copied = position;
        }
        flow.visit(&operator)?;
    }
    output.extend(&bytes[copied..]);
    Ok((output, insertions))
}

/// The most instructions that can have run since a call returned, without an epoch check in between. `None` if every
/// path to this point has passed a check since its last call.
type Unchecked = Option<usize>;

/// Follows a function's control flow, counting the instructions that run after a call without an epoch check.
///
/// One pass is enough. Every backward branch leads to a loop header, where wasmtime checks the epoch, so no count has
/// to be carried backwards.
#[derive(Default)]
struct Flow {
    unchecked: Unchecked,
    blocks: Vec<Block>,
    /// The number of catch clauses in `blocks`.
    catches: usize,
}

#[derive(Default)]
struct Block {
    /// For an `if`, the number of unchecked instructions on the path that skips its first arm.
    to_else: Unchecked,
    /// The highest number of unchecked instructions on any path that branches to this block's label.
    to_end: Unchecked,
    catches: usize,
}

impl Flow {
    fn visit(&mut self, operator: &Operator<'_>) -> Result<(), LoadError> {
        self.unchecked = self.unchecked.map(|count| count + 1);
        match *operator {
            Operator::Call { .. } | Operator::CallIndirect { .. } | Operator::CallRef { .. } => {
                self.unchecked = Some(0)
            }
            Operator::Block { .. } => self.blocks.push(Block::default()),
            Operator::TryTable { ref try_table } => {
                let entry = self.unchecked.replace(0);
                for catch in &try_table.catches {
                    let (Catch::One { label, .. }
                    | Catch::OneRef { label, .. }
                    | Catch::All { label }
                    | Catch::AllRef { label }) = *catch;
                    self.branch(label);
                }
                self.unchecked = entry;
                self.blocks.push(Block { catches: try_table.catches.len(), ..Block::default() });
                self.catches += try_table.catches.len();
                if self.catches > MAX_CATCHES {
                    return Err(LoadError::TooLarge(format!("it nests more than {MAX_CATCHES} catch clauses")));
                }
            }
            Operator::If { .. } => self.blocks.push(Block { to_else: self.unchecked, ..Block::default() }),
            Operator::Loop { .. } => {
                self.blocks.push(Block::default());
                self.unchecked = None;
            }
            Operator::Else => {
                self.branch(0);
                self.unchecked = self.blocks.last_mut().and_then(|block| block.to_else.take());
            }
            Operator::End => {
                let block = self.blocks.pop().unwrap_or_default();
                self.catches -= block.catches;
                self.unchecked = self.unchecked.max(block.to_else).max(block.to_end);
            }
            Operator::BrIf { relative_depth }
            | Operator::BrOnNull { relative_depth }
            | Operator::BrOnNonNull { relative_depth }
            | Operator::BrOnCast { relative_depth, .. }
            | Operator::BrOnCastFail { relative_depth, .. } => self.branch(relative_depth),
            Operator::Br { relative_depth } => {
                self.branch(relative_depth);
                self.unchecked = None;
            }
            Operator::BrTable { ref targets } => {
                for target in targets.targets().chain([Ok(targets.default())]) {
                    self.branch(target?);
                }
                self.unchecked = None;
            }
            Operator::Return | Operator::Unreachable | Operator::Throw { .. } | Operator::ThrowRef => {
                self.unchecked = None
            }
            _ => {}
        }
        Ok(())
    }

    fn branch(&mut self, depth: u32) {
        if let Some(block) = self.blocks.iter_mut().nth_back(depth as usize) {
            block.to_end = block.to_end.max(self.unchecked);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_is_added_to_each_long_path_after_a_call() {
        let component = |body: &str| {
            let body = body.replace("WORK", &"nop ".repeat(300)).replace("X", "(i32.const 0)");
            wat::parse_str(format!("(component (component (core module (func $named {body}) (func)) (core module)))"))
                .unwrap()
        };
        for (body, checks) in [
            ("WORK WORK", 0),
            ("call 0 WORK call 0 WORK (loop) WORK", 0),
            ("call 0 (if X (then WORK) (else WORK))", 0),
            ("call 0 WORK WORK WORK WORK", 1),
            ("call 0 WORK (if X (then (loop))) WORK", 1),
            ("call 0 WORK (if X (then) (else (loop))) WORK", 1),
            ("call 0 WORK (block (br_if 0 X) call 0) WORK", 1),
            ("call 0 WORK (block (block (br 1)) (loop)) WORK", 1),
            ("call 0 WORK (block (block (br_table 1 0 X)) WORK) WORK", 2),
            ("(block (try_table (catch_all 0) call 0 (loop))) WORK", 0),
            ("(block (try_table (catch_all 0) call 0 unreachable)) WORK WORK", 1),
            ("call 0 WORK (block (try_table (catch_all 0) (throw_ref (ref.null exn)))) WORK", 1),
        ] {
            let before = component(body);
            let after = instrument(&component(body)).unwrap();
            wasmparser::validate(&after).unwrap();
            assert_eq!(after.len(), before.len() + checks * EMPTY_LOOP.len(), "{body}");
        }
    }
}
