//! A bucket in memory, with the part of S3's API that the broker uses. It delays each request, and counts the
//! GETs. It computes no hash and checks no signature, so its CPU time is that of the kernel's copies.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::thread;
use std::time::Duration;

/// The time before each response.
const DELAY: Duration = Duration::from_millis(30);
/// The path of the bucket. The rest of a request's path is the key.
pub(super) const PATH: &str = "/bench/";

/// The server, on loopback. Dropping it frees the objects and closes the port.
pub(super) struct Bucket {
    pub(super) addr: SocketAddr,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub(super) struct State {
    /// The parts of each object.
    objects: BTreeMap<String, Vec<Bytes>>,
    /// The parts of each unfinished upload, by their numbers.
    uploads: BTreeMap<String, BTreeMap<u32, Bytes>>,
    pub(super) gets: u64,
    /// The GETs of objects with batches.
    pub(super) log_gets: u64,
    pub(super) put_bytes: u64,
    /// Whether the server closes the connection after the headers of each request.
    pub(super) is_dead: bool,
    pub(super) dropped_requests: u64,
    /// Whether the objects with batches keep only their lengths. New memory for each upload would cost the
    /// broker's cores more time than the upload itself.
    pub(super) discards_batches: bool,
}

struct Response {
    status: &'static str,
    headers: String,
    body: Vec<Bytes>,
}

impl Bucket {
    pub(super) fn start() -> io::Result<Bucket> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let bucket = Bucket { addr: listener.local_addr()?, state: Arc::default() };
        let state = Arc::downgrade(&bucket.state);
        thread::spawn(move || {
            for stream in listener.incoming().flatten().take_while(|_| state.strong_count() > 0) {
                let state = state.clone();
                // An error closes the connection, which the client reports.
                thread::spawn(move || serve(stream, &state));
            }
        });
        Ok(bucket)
    }

    /// The settings of a broker. With explicit keys, it looks for no credentials elsewhere.
    pub(super) fn settings(&self) -> Vec<String> {
        let (url, endpoint) = (format!("url=s3:/{PATH}cluster"), format!("endpoint=http://{}", self.addr));
        let all = [&url, &endpoint, "region=us-east-1", "access.key.id=dummy", "secret.access.key=dummy"];
        all.map(|setting| format!("tidemark.remote.storage.{setting}")).to_vec()
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no thread panics")
    }

    /// The key and the length of each object with batches.
    pub(super) fn logs(&self) -> Vec<(String, usize)> {
        let state = self.state();
        let logs = state.objects.iter().filter(|(key, _)| key.ends_with(".log"));
        logs.map(|(key, parts)| (key.clone(), length_of(parts))).collect()
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        self.state = Arc::default();
        // This wakes the thread that accepts connections.
        let _ = TcpStream::connect(self.addr);
    }
}

/// Reads the first line of a request or a response, and its headers with names in lower case.
pub(super) fn read_head(from: &mut impl BufRead) -> io::Result<(String, BTreeMap<String, String>)> {
    let mut lines = from.lines();
    let first = lines.next().ok_or(io::ErrorKind::UnexpectedEof)??;
    let mut headers = BTreeMap::new();
    for line in lines {
        let line = line?;
        let Some((name, value)) = line.split_once(": ") else { break };
        headers.insert(name.to_ascii_lowercase(), value.to_string());
    }
    Ok((first, headers))
}

fn serve(stream: TcpStream, state: &Weak<Mutex<State>>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::with_capacity(256 << 10, stream);
    loop {
        let (first, headers) = read_head(&mut stream)?;
        let Some(state) = state.upgrade() else { return Ok(()) };
        let lock = || state.lock().expect("no thread panics");
        if lock().is_dead {
            lock().dropped_requests += 1;
            return Ok(());
        }
        let mut body = vec![0; headers.get("content-length").and_then(|it| it.parse().ok()).unwrap_or(0)];
        if lock().discards_batches && first.contains(".log") {
            io::copy(&mut stream.by_ref().take(body.len() as u64), &mut io::sink())?;
        } else {
            stream.read_exact(&mut body)?;
        }
        thread::sleep(DELAY);
        let Response { status, headers, body } = lock().respond(&first, headers.get("range"), body.into());
        let length = length_of(&body);
        let head = format!(
            "HTTP/1.1 {status}\r\n{headers}Content-Length: {length}\r\nETag: \"0\"\r\n\
             Last-Modified: Thu, 01 Jan 1970 00:00:00 GMT\r\n\r\n"
        );
        stream.get_mut().write_all(head.as_bytes())?;
        body.iter().try_for_each(|part| stream.get_mut().write_all(part))?;
    }
}

impl State {
    /// The broker's keys are unique, and need no escaping. So the key also identifies an upload.
    fn respond(&mut self, first_line: &str, range: Option<&String>, body: Bytes) -> Response {
        let mut words = first_line.split(' ');
        let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let key = path.strip_prefix(PATH).unwrap_or_default().to_string();
        let parameter = |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name));
        match method {
            "GET" if parameter("list-type=").is_some() => {
                self.list(&parameter("prefix=").unwrap_or_default().replace("%2F", "/"))
            }
            "GET" => self.get(&key, range),
            "PUT" => {
                self.put_bytes += body.len() as u64;
                match parameter("partNumber=").and_then(|number| number.parse().ok()) {
                    Some(number) => drop(self.uploads.entry(key).or_default().insert(number, body)),
                    None => drop(self.objects.insert(key, vec![body])),
                }
                Response::text("200 OK", "")
            }
            "POST" if parameter("uploadId=").is_none() => Response::text(
                "200 OK",
                "<InitiateMultipartUploadResult><UploadId>0</UploadId></InitiateMultipartUploadResult>",
            ),
            "POST" => {
                let parts = self.uploads.remove(&key);
                self.objects.extend(parts.map(|parts| (key, parts.into_values().collect())));
                let result = "<CompleteMultipartUploadResult><ETag>0</ETag></CompleteMultipartUploadResult>";
                Response::text("200 OK", result)
            }
            "DELETE" => {
                match parameter("uploadId=") {
                    Some(_) => drop(self.uploads.remove(&key)),
                    None => drop(self.objects.remove(&key)),
                }
                Response::text("204 No Content", "")
            }
            _ => Response::text("501 Not Implemented", ""),
        }
    }

    fn list(&self, prefix: &str) -> Response {
        let entry = |(key, parts): (&String, &Vec<Bytes>)| {
            let (size, time) = (length_of(parts), "<LastModified>1970-01-01T00:00:00Z</LastModified>");
            format!("<Contents><Key>{key}</Key><Size>{size}</Size>{time}</Contents>")
        };
        let entries: String =
            self.objects.iter().filter(|(key, _)| key.starts_with(prefix)).map(entry).collect();
        Response::text("200 OK", &format!("<ListBucketResult>{entries}</ListBucketResult>"))
    }

    fn get(&mut self, key: &str, range: Option<&String>) -> Response {
        self.gets += 1;
        self.log_gets += u64::from(key.ends_with(".log"));
        let Some(parts) = self.objects.get(key) else {
            return Response::text("404 Not Found", "<Error><Code>NoSuchKey</Code></Error>");
        };
        let length = length_of(parts);
        let Some(range) = range.and_then(|range| parse_range(range, length)) else {
            return Response::text("416 Range Not Satisfiable", "");
        };
        let headers = format!("Content-Range: bytes {}-{}/{length}\r\n", range.start, range.end - 1);
        Response { status: "206 Partial Content", headers, body: slice(parts, &range) }
    }
}

impl Response {
    fn text(status: &'static str, text: &str) -> Response {
        Response { status, headers: String::new(), body: vec![Bytes::from(text.to_string())] }
    }
}

fn length_of(parts: &[Bytes]) -> usize {
    parts.iter().map(Bytes::len).sum()
}

/// The bytes that a `Range` header selects, unless there are none.
fn parse_range(header: &str, length: usize) -> Option<Range<usize>> {
    let (first, last) = header.strip_prefix("bytes=")?.split_once('-')?;
    let range = first.parse().ok()?..length.min(last.parse::<usize>().ok()?.saturating_add(1));
    (!range.is_empty()).then_some(range)
}

fn slice(parts: &[Bytes], range: &Range<usize>) -> Vec<Bytes> {
    let (mut slices, mut start) = (Vec::new(), 0);
    for part in parts {
        let [from, to] = [range.start, range.end].map(|at| at.saturating_sub(start).min(part.len()));
        slices.extend((from < to).then(|| part.slice(from..to)));
        start += part.len();
    }
    slices
}

#[cfg(test)]
#[path = "bucket_test.rs"]
mod tests;
