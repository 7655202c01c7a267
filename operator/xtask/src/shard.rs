//! Divides a test run among several machines.

use std::str::FromStr;

use anyhow::{Error, Result, anyhow};

/// One of several equal shares of a test run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard {
    /// Counted from 1.
    number: u32,
    total: u32,
}

/// The work besides the scenarios. Each part needs a build of its own, so one shard does all of it.
#[derive(Debug, Clone, Copy)]
pub enum Part {
    UnitTests,
    Simulation,
    Lints,
    LongChecks,
}

impl Shard {
    /// Whether this shard does that part.
    pub const fn has(self, part: Part) -> bool {
        part as u32 % self.total + 1 == self.number
    }

    /// The option that selects this shard's scenarios in nextest. A hash of the name decides, so a
    /// scenario stays in its shard when a resumed run leaves others out.
    pub fn partition(self) -> String {
        format!("--partition=hash:{}/{}", self.number, self.total)
    }
}

impl FromStr for Shard {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let (number, total) = text.split_once('/').unwrap_or_default();
        match (number.parse(), total.parse()) {
            (Ok(number), Ok(total)) if (1..=total).contains(&number) => Ok(Self { number, total }),
            _ => Err(anyhow!("write a shard as NUMBER/TOTAL, such as 1/4 for the first of four")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_one_shard_has_each_part() {
        for total in 1..=6 {
            for part in [Part::UnitTests, Part::Simulation, Part::Lints, Part::LongChecks] {
                let having = (1..=total).filter(|&number| Shard { number, total }.has(part));
                assert_eq!(having.count(), 1, "{part:?} among {total} shards");
            }
        }
    }

    #[test]
    fn a_shard_outside_its_total_is_refused() {
        assert_eq!("2/4".parse::<Shard>().unwrap().partition(), "--partition=hash:2/4");
        for text in ["0/4", "5/4", "0/0", "2", "a/b", ""] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }
}
