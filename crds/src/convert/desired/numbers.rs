//! Converts the numbers of a spec to their core types.

use pvecm_core::desired::InvalidSpec;

pub(super) fn number<T: TryFrom<i32>>(field: &str, value: i32) -> Result<T, InvalidSpec> {
    T::try_from(value).map_err(|_| InvalidSpec::new(field, format!("{value} is out of range")))
}

pub(super) fn optional<T: TryFrom<i32>>(
    field: &str,
    value: Option<i32>,
) -> Result<Option<T>, InvalidSpec> {
    value.map(|value| number(field, value)).transpose()
}
