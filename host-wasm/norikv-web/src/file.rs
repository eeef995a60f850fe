//! A file that a visitor opens: a scenario, or a trace with the scenario that reproduces it.

use norikv_sim::Recording;

pub(crate) struct File {
    /// In TOML.
    pub(crate) scenario: String,
    pub(crate) recording: Option<Recording>,
}

impl File {
    /// A trace is recognised by its first bytes. Any other file must be text.
    pub(crate) fn parse(bytes: Vec<u8>) -> Result<Self, String> {
        if bytes.starts_with(b"NTRC") {
            let recording = Recording::parse(bytes).map_err(|error| error.to_string())?;
            return Ok(Self {
                scenario: recording.scenario().into(),
                recording: Some(recording),
            });
        }
        let scenario = String::from_utf8(bytes)
            .map_err(|error| format!("neither a trace nor a scenario in UTF-8: {error}"))?;
        Ok(Self {
            scenario,
            recording: None,
        })
    }
}
