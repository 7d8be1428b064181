//! Sends requests that librdkafka lacks or cannot direct to a specific broker: to find the quorum leader, and
//! to read one broker's view of the cluster.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// Connect and read timeout.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum response size. Metadata for 10,000 partitions takes half a megabyte.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// A connection to one broker.
pub(crate) struct BrokerConnection {
    stream: TcpStream,
}

/// One broker's view of the cluster.
#[derive(Debug, Default)]
pub(crate) struct ClusterView {
    /// The IDs of the available brokers.
    pub(crate) brokers: Vec<i32>,
    /// The number of partitions per leader. Leaderless partitions are counted under -1.
    pub(crate) led: BTreeMap<i32, usize>,
    /// The number of partitions with a full ISR.
    pub(crate) in_sync: usize,
}

impl ClusterView {
    /// How many partitions a broker leads.
    pub(crate) fn led_by(&self, id: i32) -> usize {
        self.led.get(&id).copied().unwrap_or(0)
    }

    /// The total number of partitions.
    pub(crate) fn partitions(&self) -> usize {
        self.led.values().sum()
    }
}

impl BrokerConnection {
    pub(crate) fn open(addr: SocketAddr) -> Result<BrokerConnection, String> {
        let with_address = |error: io::Error| format!("{addr}: {error}");
        let stream = TcpStream::connect_timeout(&addr, TIMEOUT).map_err(with_address)?;
        stream.set_read_timeout(Some(TIMEOUT)).map_err(with_address)?;
        stream.set_nodelay(true).map_err(with_address)?;
        Ok(BrokerConnection { stream })
    }

    /// Sends ApiVersions (18) version 0, a client's first request.
    pub(crate) fn api_versions(&mut self) -> Result<(), String> {
        self.call(&[0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).map(drop)
    }

    /// Sends Fetch (1) version 4 for offset 0 of a topic's first partition, without reading the response. On
    /// an empty partition the broker delays the fetch for a minute.
    pub(crate) fn wait_for_records(&mut self, topic: &str) -> Result<(), String> {
        let mut request = vec![0, 1, 0, 4, 0, 0, 0, 2, 0xff, 0xff];
        // Replica ID -1, max wait 60 s, min bytes 1, max bytes 1 MiB, read uncommitted, one topic.
        request.extend([-1, 60_000, 1, 1 << 20].map(i32::to_be_bytes).concat());
        request.extend([0, 0, 0, 0, 1]);
        request.extend((topic.len() as u16).to_be_bytes());
        request.extend(topic.as_bytes());
        // One partition: index 0, offset 0, max bytes 1 MiB.
        request.extend([1, 0, 0, 0, 1 << 20].map(i32::to_be_bytes).concat());
        self.send(&request).map_err(|error| format!("cannot send the request: {error}"))
    }

    /// Sends Metadata (3) version 1 for all topics.
    pub(crate) fn view(&mut self) -> Result<ClusterView, String> {
        let response = self.call(&[0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff])?;
        view(&mut Reader(&response)).ok_or_else(|| "truncated Metadata response".to_string())
    }

    /// Sends ListOffsets (2) version 1 for the latest offsets of these topics, which have `each` partitions
    /// each. Returns how many partitions have no error, which requires this broker to lead them.
    pub(crate) fn ends(&mut self, topics: &[String], each: i32) -> Result<usize, String> {
        let mut request = vec![0, 2, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff];
        request.extend((topics.len() as u32).to_be_bytes());
        for topic in topics {
            request.extend((topic.len() as u16).to_be_bytes());
            request.extend(topic.as_bytes());
            request.extend(each.to_be_bytes());
            for partition in 0..each {
                request.extend(partition.to_be_bytes());
                request.extend((-1i64).to_be_bytes());
            }
        }
        let response = self.call(&request)?;
        succeeded(&mut Reader(&response)).ok_or_else(|| "truncated ListOffsets response".to_string())
    }

    /// Sends DescribeQuorum (55) version 0 for the metadata partition. Returns the active controller's ID, if
    /// there is one.
    pub(crate) fn active_controller(&mut self) -> Result<Option<i32>, String> {
        let mut request = vec![0, 55, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0];
        // Compact arrays and strings encode length + 1, and each struct ends with 0 tagged fields.
        request.extend([2, b"__cluster_metadata".len() as u8 + 1]);
        request.extend(b"__cluster_metadata");
        request.extend([2, 0, 0, 0, 0, 0, 0, 0]);
        let response = self.call(&request)?;
        let leader = leader(&mut Reader(&response)).ok_or("truncated DescribeQuorum response")?;
        Ok(leader.filter(|id| *id >= 0))
    }

    fn send(&mut self, request: &[u8]) -> io::Result<()> {
        self.stream.write_all(&(request.len() as u32).to_be_bytes())?;
        self.stream.write_all(request)
    }

    fn call(&mut self, request: &[u8]) -> Result<Vec<u8>, String> {
        let response = || -> io::Result<Vec<u8>> {
            self.send(request)?;
            let mut length = [0; 4];
            self.stream.read_exact(&mut length)?;
            let length = u32::from_be_bytes(length) as usize;
            if length > RESPONSE_BYTES_MAX {
                return Err(io::Error::other(format!("response too large: {length} bytes")));
            }
            let mut response = vec![0; length];
            self.stream.read_exact(&mut response)?;
            Ok(response)
        };
        let mut response = response;
        response().map_err(|error| format!("no response from the broker: {error}"))
    }
}

fn view(response: &mut Reader) -> Option<ClusterView> {
    let mut view = ClusterView::default();
    let _correlation = response.int()?;
    for _ in 0..response.int()? {
        view.brokers.push(response.int()?);
        let (_host, _port, _rack) = (response.string()?, response.int()?, response.string()?);
    }
    let _controller = response.int()?;
    for _ in 0..response.int()? {
        let (_error, _name, _internal) = (response.short()?, response.string()?, response.take(1)?);
        for _ in 0..response.int()? {
            let (_error, _partition, leader) = (response.short()?, response.int()?, response.int()?);
            let (replicas, in_sync) = (response.ints()?, response.ints()?);
            *view.led.entry(leader).or_default() += 1;
            view.in_sync += usize::from(replicas == in_sync);
        }
    }
    Some(view)
}

fn succeeded(response: &mut Reader) -> Option<usize> {
    let mut succeeded = 0;
    let _correlation = response.int()?;
    for _ in 0..response.int()? {
        let _name = response.string()?;
        for _ in 0..response.int()? {
            let (_partition, error, _time_and_offset) =
                (response.int()?, response.short()?, response.take(16)?);
            succeeded += usize::from(error == 0);
        }
    }
    Some(succeeded)
}

fn leader(response: &mut Reader) -> Option<Option<i32>> {
    let _correlation_and_tags = response.take(5)?;
    if response.short()? != 0 {
        return Some(None);
    }
    let _topics = response.take(1)?;
    let name = usize::from(*response.take(1)?.first()?);
    let _name = response.take(name.checked_sub(1)?)?;
    let (_partitions, _partition) = (response.take(1)?, response.int()?);
    match response.short()? {
        0 => Some(Some(response.int()?)),
        _ => Some(None),
    }
}

/// The unread part of a message. Reads past the end return `None`.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    pub(crate) fn short(&mut self) -> Option<i16> {
        Some(i16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    pub(crate) fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    pub(crate) fn long(&mut self) -> Option<i64> {
        Some(i64::from_be_bytes(self.take(8)?.try_into().ok()?))
    }

    /// Reads a nullable string. Null is returned as an empty slice.
    pub(crate) fn string(&mut self) -> Option<&'a [u8]> {
        let length = self.short()?;
        self.take(length.max(0) as usize)
    }

    /// Skips an array of integers and returns its length.
    fn ints(&mut self) -> Option<usize> {
        let count = usize::try_from(self.int()?).ok()?;
        self.take(count.checked_mul(4)?)?;
        Some(count)
    }
}
