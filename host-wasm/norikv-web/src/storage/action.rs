//! What a visitor can do, as an address spells it.

/// Bounds the work that an address can ask for.
pub(super) const ACTS_MAX: usize = 200;

/// An action and its time.
#[derive(Debug)]
pub(super) struct Act {
    pub(super) at: u32,
    pub(super) action: Action,
    pub(super) text: String,
}

#[derive(Debug)]
pub(super) enum Action {
    Get(String),
    Plug,
    /// Cuts the power in the middle of this record, or of a new one.
    Tear(Option<u32>),
    Lie,
    FlipRecord(u32),
    FlipTable(u32),
}

impl Act {
    pub(super) fn parse_list(list: &str) -> Result<Vec<Self>, String> {
        let mut acts: Vec<Self> = Vec::new();
        for text in list.split_terminator('_') {
            let act = Self::parse(text)?;
            if acts.last().is_some_and(|last| last.at > act.at) {
                return Err(format!(
                    "The action \"{text}\" is earlier than the one before it."
                ));
            }
            if acts.len() == ACTS_MAX {
                return Err(too_many());
            }
            acts.push(act);
        }
        Ok(acts)
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let unknown =
            || format!("\"{text}\" is not an action such as 1000.plug or 1000.get.fig-03.");
        let number = |digits: &str| digits.parse::<u32>().ok().ok_or_else(unknown);
        let mut parts = text.splitn(3, '.');
        let at = number(parts.next().unwrap_or_default())?;
        let action = match (parts.next().unwrap_or_default(), parts.next()) {
            ("get", Some(key)) if is_key(key) => Action::Get(key.into()),
            ("get", _) => return Err("A key must have 1 to 20 letters, digits or hyphens.".into()),
            ("plug", None) => Action::Plug,
            ("tear", record) => Action::Tear(record.map(number).transpose()?),
            ("lie", None) => Action::Lie,
            ("flip-record", Some(record)) => Action::FlipRecord(number(record)?),
            ("flip-table", Some(table)) => Action::FlipTable(number(table)?),
            _ => return Err(unknown()),
        };
        let text = text.into();
        Ok(Self { at, action, text })
    }
}

pub(super) fn too_many() -> String {
    format!("A run can have at most {ACTS_MAX} actions.")
}

fn is_key(key: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    (1..=20).contains(&key.len()) && key.bytes().all(is_plain)
}
