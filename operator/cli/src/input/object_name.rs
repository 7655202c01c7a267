//! Parses object names as kubectl and `-o name` print them: `NAME` or `TYPE/NAME`.

use kube::Resource;

/// An argument has the form `TYPE/NAME` with another type than the command expects.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected the name of a {0}")]
pub struct WrongType(String);

/// The name in `argument`, without the type that may precede it.
pub fn parse<K: Resource<DynamicType = ()>>(argument: &str) -> Result<String, WrongType> {
    let Some((prefix, name)) = argument.split_once('/') else { return Ok(argument.to_owned()) };
    let resource = prefix.strip_suffix(&format!(".{}", K::group(&()))).unwrap_or(prefix);
    let spellings = [K::kind(&()), K::plural(&())];
    if spellings.iter().any(|spelling| spelling.eq_ignore_ascii_case(resource)) {
        return Ok(name.to_owned());
    }
    Err(WrongType(K::kind(&()).into_owned()))
}

#[cfg(test)]
mod tests {
    use pvecm_crds::PveHost;

    use super::*;

    #[test]
    fn the_type_is_optional_but_must_match() {
        for argument in ["n1", "pvehost/n1", "pvehosts/n1", "pvehost.pvecm.io/n1"] {
            assert_eq!(parse::<PveHost>(argument).as_deref(), Ok("n1"), "{argument}");
        }
        assert_eq!(parse::<PveHost>("pvecluster/n1"), Err(WrongType("PveHost".to_owned())));
    }
}
