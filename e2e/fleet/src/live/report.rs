//! Prints the measurements, and compares them with the targets.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::step::{Operation, Step};

/// The targets for three hosts.
const MOST_TIMES_THE_FLOOR: [(Operation, f64); 5] = [
    (Operation::Form, 1.3),
    (Operation::Move, 1.3),
    (Operation::AddLink, 1.3),
    (Operation::Join, 1.4),
    (Operation::Remove, 1.4),
];

/// One step, performed with one method.
#[derive(Debug, Clone, Copy)]
pub struct Measurement {
    pub took: Duration,
    /// The longest time without quorum of any member.
    pub without_quorum: Duration,
}

/// Resident memory in MiB.
#[derive(Debug, Clone, Copy, Default)]
pub struct Memory {
    pub now: f64,
    pub peak: f64,
}

/// The results for one size. Each method has one measurement per step, or fewer after a failure.
#[derive(Debug)]
pub struct Results {
    pub size: u8,
    pub steps: Vec<Step>,
    pub operator: Vec<Measurement>,
    pub floor: Vec<Measurement>,
    pub manual: Vec<Measurement>,
    /// The agents' memory after the last step.
    pub memory: Option<Memory>,
}

impl Results {
    pub fn new(size: u8, steps: Vec<Step>) -> Self {
        let (operator, floor, manual, memory) = Default::default();
        Self { size, steps, operator, floor, manual, memory }
    }

    /// The measurements of an operation: operator, floor and manual.
    fn of(&self, operation: Operation) -> [Option<Measurement>; 3] {
        let index = self.steps.iter().position(|step| step.operation == operation);
        [&self.operator, &self.floor, &self.manual].map(|method| method.get(index?).copied())
    }

    /// Prints one row per step.
    pub fn print(&self) {
        for Step { operation, .. } in &self.steps {
            let all @ [operator, floor, manual] = self.of(*operation);
            let times = all.map(|it| cell(it.map(|it| it.took.as_secs_f64())));
            let ratios = [ratio(operator, floor), ratio(manual, operator)].map(cell);
            let gaps = all.map(|it| cell(it.map(|it| it.without_quorum.as_secs_f64())));
            let cells = [&times[..], &ratios, &gaps].concat().concat();
            println!("{:>5} {operation:<9}{cells}", self.size);
        }
    }

    /// Fails if a member lost quorum under the operator.
    pub fn check_quorum(&self) -> Result<()> {
        for (step, Measurement { without_quorum, .. }) in self.steps.iter().zip(&self.operator) {
            ensure!(
                without_quorum.is_zero(),
                "operator, {}: a member had no quorum for {without_quorum:?}",
                step.operation
            );
        }
        Ok(())
    }
}

/// Prints which programs run, and the table's heading.
pub fn print_header(debug: bool) {
    let build = if debug { "debug builds, whose times are not representative" } else { "release" };
    println!("operator and agents: {build}");
    let variable = |name| std::env::var(name).ok().filter(|path| !path.is_empty());
    let programs = match (variable("PVECM_HOST_OVERLAY"), variable("PVECM_PMXCFS")) {
        (Some(overlay), _) => format!("those in {overlay}, and the lab's stand-ins for the rest"),
        (None, Some(pmxcfs)) => format!("{pmxcfs}, and the lab's stand-in for `pvecm updatecerts`"),
        (None, None) => "the lab's stand-ins for pmxcfs and `pvecm updatecerts`".to_owned(),
    };
    println!("Proxmox's programs: {programs}");
    println!("floor: a bare script with the operator's writes and starts");
    println!("manual: a script with the steps of `pvecm` and of Proxmox's guide, in their order\n");
    println!("{:15}{:>27}{:>9}{:>9}{:>27}", "", "seconds", "operator", "manual", "without quorum");
    let methods = ["operator", "floor", "manual"];
    let columns = [&methods[..], &["/floor", "/oper."], &methods].concat();
    let columns: Vec<_> = columns.iter().map(|name| format!("{name:>9}")).collect();
    println!("hosts operation{}", columns.concat());
}

/// Prints the figures that have a target.
pub fn print_targets(all: &[Results]) {
    println!();
    let form = |size| all.iter().find(|it| it.size == size).map(|it| it.of(Operation::Form));
    if let Some([operator, _, manual]) = form(3) {
        target("form 3 hosts: manual / operator", ratio(manual, operator), "at least 3");
        let large = form(16).and_then(|[large, ..]| large);
        target("form, operator: 16 hosts / 3 hosts", ratio(large, operator), "at most 3");
    }
    for results in all.iter().filter(|it| it.size == 3) {
        for (operation, most) in MOST_TIMES_THE_FLOOR {
            let [operator, floor, _] = results.of(operation);
            let what = format!("{operation} 3 hosts: operator / floor");
            target(&what, ratio(operator, floor), &format!("at most {most}"));
        }
    }
    for Results { size, memory, .. } in all {
        let what = format!("largest agent of {size} hosts: resident MiB");
        target(&what, memory.map(|memory| memory.now), "at most 25");
        target(&format!("{what}, peak"), memory.map(|memory| memory.peak), "none");
    }
}

fn target(what: &str, measured: Option<f64>, target: &str) {
    if measured.is_some() {
        println!("{what:<51}{}  (target: {target})", cell(measured));
    }
}

fn ratio(dividend: Option<Measurement>, divisor: Option<Measurement>) -> Option<f64> {
    Some(dividend?.took.div_duration_f64(divisor?.took))
}

fn cell(value: Option<f64>) -> String {
    value.map_or_else(|| format!("{:>9}", "-"), |value| format!("{value:>9.2}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live::step::sequence;

    #[test]
    fn only_a_loss_of_quorum_under_the_operator_is_an_error() {
        let without_quorum = |millis| Measurement {
            took: Duration::from_secs(5),
            without_quorum: Duration::from_millis(millis),
        };
        let mut results = Results::new(3, sequence(3, &[Operation::Move]));
        results.operator = vec![without_quorum(0); 2];
        results.manual = vec![without_quorum(4000); 2];
        results.check_quorum().unwrap();
        results.operator[1] = without_quorum(1);
        let error = results.check_quorum().unwrap_err().to_string();
        assert_eq!(error, "operator, move: a member had no quorum for 1ms");
    }
}
