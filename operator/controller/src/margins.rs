//! Caches how many node failures each cluster survives. Computing that means trying many failures.

use std::collections::HashMap;

use parking_lot::Mutex;
use pvecm_core::ids::Digest;
use pvecm_core::whatif::{Margin, Standing};

use crate::object_key::ClusterKey;

/// The failure tolerance that corosync.conf predicts for the current membership.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Prediction {
    /// The configured QDevice.
    pub device: Option<Device>,
    /// How many more nodes may fail, or `None` if that cannot be predicted.
    pub margin: Option<Margin>,
}

/// The QDevice as corosync.conf configures it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Device {
    pub votes: u64,
    /// The address of its QNetd.
    pub address: String,
    /// The reason why corosync-qdevice exits at startup with this configuration.
    pub never_votes: Option<String>,
}

/// The inputs of a [`Prediction`], used as its cache key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    /// The digest of corosync.conf.
    pub digest: Digest,
    /// The current membership and votes.
    pub standing: Standing,
}

/// The last prediction of how many node failures each cluster survives, cached with its inputs.
#[derive(Debug, Default)]
pub struct Margins(Mutex<HashMap<ClusterKey, (Question, Prediction)>>);

impl Margins {
    /// Returns the prediction, and computes it only if the inputs have changed.
    pub fn of(
        &self,
        key: &ClusterKey,
        question: Question,
        ask: impl FnOnce(&Question) -> Prediction,
    ) -> Prediction {
        let known = self.0.lock().get(key).cloned();
        if let Some((_, answer)) = known.filter(|(asked, _)| *asked == question) {
            return answer;
        }
        let answer = ask(&question);
        let answered = (question, answer.clone());
        self.0.lock().insert(key.clone(), answered);
        answer
    }

    /// Forgets a cluster that is gone.
    pub fn forget(&self, key: &ClusterKey) {
        self.0.lock().remove(key);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn caches_the_prediction_per_configuration_and_membership() {
        let margins = Margins::default();
        let asked = Cell::new(0);
        let key = ClusterKey::new("pve", "prod");
        let predict = |has_device: bool| {
            let members = BTreeSet::new();
            let standing = Standing { members, has_device, present: 3, expected: 3, needed: 2 };
            let question = Question { digest: Digest::of(b"text"), standing };
            margins.of(&key, question, |_| {
                asked.set(asked.get() + 1);
                Prediction::default()
            });
        };
        [true, true, false, false].into_iter().for_each(predict);
        assert_eq!(asked.get(), 2);
        margins.forget(&key);
        predict(false);
        assert_eq!(asked.get(), 3);
    }
}
