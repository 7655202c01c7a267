//! Converts the numbers of a spec to their core types.

use ipnet::IpNet;
use pvecm_core::situation::desired::InvalidSpec;

pub(super) fn number<T: TryFrom<i32>>(field: &str, value: i32) -> Result<T, InvalidSpec> {
    T::try_from(value).map_err(|_| InvalidSpec::new(field, format!("{value} is out of range")))
}

pub(super) fn optional<T: TryFrom<i32>>(
    field: &str,
    value: Option<i32>,
) -> Result<Option<T>, InvalidSpec> {
    value.map(|value| number(field, value)).transpose()
}

pub(super) fn network(field: &str, text: &str) -> Result<IpNet, InvalidSpec> {
    let refused =
        || InvalidSpec::new(field, format!("`{text}` is not a network without host bits"));
    let network: IpNet = text.parse().map_err(|_| refused())?;
    if network.trunc() == network { Ok(network) } else { Err(refused()) }
}
