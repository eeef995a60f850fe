//! Unsigned LEB128: seven bits a byte, low bits first, the top bit set on all bytes but the last.
//!
//! **Invariant: no reader panics, and each refuses more than ten bytes or more than 64 bits.** A
//! varint may be padded with zero groups: `80 00` is 0. [`read_canonical`] refuses padding, the
//! other readers accept it, and [`put`] never writes it.
//!
//! Every function is `#[inline]`, because other crates call them for each entry of a block.

/// Appends `value` in its shortest encoding, 1 to 10 bytes.
#[inline]
pub fn put(out: &mut impl Extend<u8>, mut value: u64) {
    loop {
        let [low, ..] = value.to_le_bytes();
        value >>= 7;
        if value == 0 {
            out.extend([low]);
            return;
        }
        out.extend([low | 0x80]);
    }
}

/// Reads the varint at offset `at`. Returns its value and the offset after it, or `None` if it is
/// truncated or too long.
#[must_use]
#[inline]
pub fn read_u64(data: &[u8], at: usize) -> Option<(u64, usize)> {
    let mut value = 0;
    for (index, byte) in data.get(at..)?.iter().take(10).enumerate() {
        let bits = u64::from(byte & 0x7f);
        let shift = 7 * u32::try_from(index).ok()?;
        if shift == 63 && bits > 1 {
            return None;
        }
        value |= bits << shift;
        if byte & 0x80 == 0 {
            return Some((value, at + index + 1));
        }
    }
    None
}

/// As [`read_u64`], but also refuses a value above [`u32::MAX`].
#[must_use]
#[inline]
pub fn read_u32(data: &[u8], at: usize) -> Option<(u32, usize)> {
    match data.get(at) {
        Some(&byte) if byte < 0x80 => Some((u32::from(byte), at + 1)),
        _ => {
            let (value, next) = read_u64(data, at)?;
            Some((u32::try_from(value).ok()?, next))
        }
    }
}

/// As [`read_u64`], but also refuses padding, so each value has one encoding.
#[must_use]
#[inline]
pub fn read_canonical(data: &[u8], at: usize) -> Option<(u64, usize)> {
    match data.get(at) {
        Some(&byte) if byte < 0x80 => Some((u64::from(byte), at + 1)),
        _ => read_u64(data, at).filter(|(_, next)| data.get(next - 1) != Some(&0)),
    }
}

#[cfg(test)]
mod tests;
