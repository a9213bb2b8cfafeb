//! Node's network modules follow the type's grants. The toolchain suite runs real clients, and TLS.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;

use serde_json::json;

use super::support::{run, run_with};

/// Serves one connection, and returns the port.
pub(super) fn serve(respond: impl FnOnce(TcpStream) + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || respond(listener.accept().unwrap().0));
    port
}

/// Reads the head of an HTTP request, and returns it with the rest of the connection.
fn read_head(stream: TcpStream) -> (String, BufReader<TcpStream>) {
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(reader.read_line(&mut head).unwrap(), 0);
    }
    (head, reader)
}

#[gate_test]
fn a_socket_needs_the_tcp_grant() {
    let port = serve(|mut stream| {
        let mut received = Vec::new();
        stream.read_to_end(&mut received).unwrap();
        stream.write_all(&received).unwrap();
    });
    let source = format!(
        "import {{ connect }} from 'node:net'
        import {{ buffer }} from 'node:stream/consumers'
        export async function handle() {{
          const sent = Buffer.alloc(1 << 20, 'abc')
          return sent.equals(await buffer(connect({port}, '127.0.0.1').end(sent)))
        }}"
    );
    let error = run(&source, "{}").error("failed");
    assert!(error.contains("EACCES") && error.contains("`tcp`"), "{error}");
    assert_eq!(run_with(&format!("tcp = [\"127.0.0.1:{port}\"]"), &source, "{}").result(), true);
}

#[test]
fn node_http_sends_a_body_and_reads_the_response() {
    let port = serve(|stream| {
        let (head, mut reader) = read_head(stream);
        assert!(head.starts_with("POST /a?b HTTP/1.1") && head.contains("content-length: 4"), "{head}");
        let mut body = [0; 4];
        reader.read_exact(&mut body).unwrap();
        let head = b"HTTP/1.1 201 Created\r\nset-cookie: a\r\nset-cookie: b\r\ncontent-length: 4\r\n\r\n";
        reader.get_mut().write_all(&[&head[..], &body].concat()).unwrap();
    });
    let source = format!(
        "import {{ once }} from 'node:events'
        import {{ request }} from 'node:http'
        import {{ text }} from 'node:stream/consumers'
        export async function handle() {{
          const [response] = await once(request('http://127.0.0.1:{port}/a?b', {{ method: 'POST' }}).end('ping'), 'response')
          return [response.statusCode, response.headers['set-cookie'], await text(response)]
        }}"
    );
    let attempt = run_with(&format!("http = [\"http://127.0.0.1:{port}\"]"), &source, "{}");
    assert_eq!(attempt.result(), json!([201, ["a", "b"], "ping"]));
}

#[test]
fn a_response_that_is_cut_short_fails_the_attempt_even_without_a_listener() {
    let port = serve(|stream| {
        read_head(stream).1.get_mut().write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\nhalf").unwrap();
    });
    let source = format!(
        "import {{ get }} from 'node:http'
        export function handle() {{ get('http://127.0.0.1:{port}/', (response) => response.resume()) }}"
    );
    let error = run_with(&format!("http = [\"http://127.0.0.1:{port}\"]"), &source, "{}").error("failed");
    assert!(error.contains("ECONNRESET"), "{error}");
}

#[test]
fn a_signal_aborts_a_request_that_has_been_sent() {
    // The first server never responds. The second responds once the first has received its request.
    let (received, on_received) = std::sync::mpsc::channel();
    let port = serve(move |stream| {
        let (_, mut connection) = read_head(stream);
        received.send(()).unwrap();
        _ = connection.read(&mut [0]);
    });
    let witness = serve(move |stream| {
        on_received.recv().unwrap();
        read_head(stream).1.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap();
    });
    let source = format!(
        "import {{ once }} from 'node:events'
        import {{ get }} from 'node:http'
        export async function handle() {{
          const controller = new AbortController()
          const request = get('http://127.0.0.1:{port}/', {{ signal: controller.signal }})
          await fetch('http://127.0.0.1:{witness}/')
          setImmediate(() => controller.abort())
          return (await once(request, 'error'))[0].code
        }}"
    );
    let grant = format!("http = ['http://127.0.0.1:{port}', 'http://127.0.0.1:{witness}']");
    assert_eq!(run_with(&grant, &source, "{}").result(), "ABORT_ERR");
}
