//! Schemas and shorthands for the tests.

use crate::{
    Exported, Field, Format, ImportError, ImportOptions, Importer, Metadata, Record, Registered, Step,
    WriteOptions, Writer,
};
use schema::{JsonForm, Schema};

pub(crate) const ORDER: &str = r#"{"type":"record","name":"Order","fields":[
    {"name":"id","type":"long"},
    {"name":"item","type":"string"},
    {"name":"unit_price","type":"double"},
    {"name":"paid","type":"boolean"},
    {"name":"note","type":["null","string"],"default":null}]}"#;

pub(crate) fn registered(format: schema::Format, text: &str) -> Registered {
    Registered { id: 7, schema: Schema::parse(format, text, &[]).unwrap() }
}

pub(crate) fn avro(text: &str) -> ImportOptions {
    ImportOptions { value_schema: Some(registered(schema::Format::Avro, text)), ..ImportOptions::default() }
}

/// An Avro record with the one field `a`.
pub(crate) fn avro_field(field_type: &str) -> ImportOptions {
    avro(&format!(r#"{{"type":"record","name":"R","fields":[{{"name":"a","type":{field_type}}}]}}"#))
}

/// The values of a file as JSON.
pub(crate) fn values(format: Format, options: &ImportOptions, file: impl AsRef<[u8]>) -> Vec<String> {
    let records = Importer::read_all(format, options.clone(), file.as_ref()).unwrap();
    records.into_iter().map(|record| value_json(options, record)).collect()
}

pub(crate) fn value_json(options: &ImportOptions, record: Record) -> String {
    match (record.value, &options.value_schema) {
        (None, _) => "null".to_owned(),
        (Some(value), None) => String::from_utf8(value.to_vec()).unwrap(),
        (Some(value), Some(registered)) => {
            assert_eq!(value[..5], [0, 0, 0, 0, 7]);
            registered.schema.decode(&value[5..], JsonForm::Plain).unwrap()
        }
    }
}

/// Imports a file in pieces of `size` bytes, and returns the importer too.
pub(crate) fn import(
    format: Format,
    options: &ImportOptions,
    file: &[u8],
    size: usize,
) -> (Result<Vec<Record>, ImportError>, Importer) {
    let (mut importer, mut records) = (Importer::new(format, options.clone()), Vec::new());
    (feed(&mut importer, file, size, &mut records).map(|()| records), importer)
}

/// The options for a file that can be read again.
pub(crate) fn stored(options: ImportOptions) -> ImportOptions {
    ImportOptions { can_restart: true, ..options }
}

/// An option as the command line has it.
pub(crate) fn spell(name: &str, value: &str) -> String {
    format!("--{name} {value}").trim_end().to_owned()
}

/// The values and the notices of a CSV file, or the message. Small pieces make the importer decide early.
pub(crate) fn explained(
    options: &ImportOptions,
    file: impl AsRef<[u8]>,
) -> Result<(Vec<String>, Vec<String>), String> {
    let [whole, pieces] = [1 << 20, 1].map(|size| {
        let (records, importer) = import(Format::Csv, options, file.as_ref(), size);
        let records = records.map_err(|error| error.explain(spell))?.into_iter();
        Ok((records.map(|record| value_json(options, record)).collect(), importer.notices(spell)))
    });
    assert_eq!(whole, pieces);
    whole
}

#[track_caller]
pub(crate) fn assert_rejected(format: Format, options: &ImportOptions, file: impl AsRef<[u8]>, start: &str) {
    let message = Importer::read_all(format, options.clone(), file.as_ref()).expect_err(start).to_string();
    assert!(message.starts_with(start), "{message}\ndoes not start with\n{start}");
}

/// The records before the first error, and that error.
pub(crate) fn read_pieces(
    format: Format,
    options: &ImportOptions,
    file: &[u8],
    size: usize,
) -> (Vec<Record>, Option<ImportError>) {
    let (mut importer, mut records) = (Importer::new(format, options.clone()), Vec::new());
    let error = feed(&mut importer, file, size, &mut records).err();
    (records, error)
}

fn feed(
    importer: &mut Importer,
    file: &[u8],
    size: usize,
    records: &mut Vec<Record>,
) -> Result<(), ImportError> {
    let mut pieces = file.chunks(size);
    loop {
        match importer.step()? {
            Step::Record(record) => records.push(record),
            Step::NeedsInput => match pieces.next() {
                Some(piece) => importer.push(piece),
                None => importer.finish(),
            },
            Step::Restart => (*records, pieces) = (Vec::new(), file.chunks(size)),
            Step::End => return Ok(()),
        }
    }
}

/// Writes records that were read with `options`.
pub(crate) fn export(
    format: Format,
    options: &ImportOptions,
    metadata: Metadata,
    records: &[Record],
) -> String {
    let (key_schema, value_schema) = (options.key_schema.as_ref(), options.value_schema.as_ref());
    let (key_schema, value_schema) =
        (key_schema.map(|key| &key.schema), value_schema.map(|value| &value.schema));
    let options = WriteOptions { metadata, latest_schema: value_schema.cloned(), ..WriteOptions::default() };
    let (mut writer, mut out) = (Writer::new(format, options), Vec::new());
    for is_preview in [true, false] {
        for record in records {
            let headers: Vec<_> =
                record.headers.iter().map(|(key, value)| (key.as_str(), value.as_deref())).collect();
            let key = Field { bytes: record.key.as_deref(), schema: key_schema };
            let value = Field { bytes: record.value.as_deref(), schema: value_schema };
            let exported = Exported { partition: 1, offset: 2, timestamp: 3, key, value, headers: &headers };
            match is_preview {
                true => writer.preview(&exported),
                false => writer.write(&exported, &mut out).unwrap(),
            }
        }
    }
    writer.finish(&mut out);
    String::from_utf8(out).unwrap()
}

/// The records without their places in the file and in the topic.
pub(crate) fn without_lines(records: Vec<Record>) -> Vec<Record> {
    records.into_iter().map(|record| Record { line: 0, partition: None, timestamp: None, ..record }).collect()
}

pub(crate) fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(unit).collect()
}
