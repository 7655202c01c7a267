//! What a restore does to one guest or file. For a guest, the rule of the core decides that.

use std::rc::Rc;

use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::history::guest::{
    Adjustment, Goal, Reason, Refusal, Timeline, Whereabouts, adjust, decide,
};
use pvecm_core::pve::history::paths::configured_guest;

use super::guests::GuestIndex;
use super::store::Store;
use crate::ports::Content;

/// The change of one path in /etc/pve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Edit {
    pub path: String,
    pub current: Content,
    pub wanted: Content,
}

/// What is wanted for one guest or file.
#[derive(Debug, Clone, Default)]
pub(crate) struct Request {
    /// The guest's ID, and what is to become of it.
    pub guest: Option<(u32, Goal)>,
    /// The configuration of the goal, if the present one is to change.
    pub configuration: Option<Content>,
    /// The edits of other files, such as its firewall rules.
    pub files: Vec<Edit>,
}

/// A request that the rule has allowed.
#[derive(Debug, Clone)]
pub(crate) struct Restoration {
    pub(super) request: Request,
    /// The path of the guest's configuration afterwards.
    pub place: Option<String>,
    /// The settings that change, unless the configuration is written as a whole.
    pub adjustment: Option<Adjustment>,
    /// The removals come first, because pmxcfs refuses a configuration while another has its ID.
    pub edits: Vec<Edit>,
}

impl Restoration {
    pub fn guest(&self) -> Option<&(u32, Goal)> {
        self.request.guest.as_ref()
    }

    /// Whether the guest's configuration goes to another node.
    pub fn moves(&self) -> bool {
        let is_left =
            |edit: &Edit| edit.wanted == Content::Absent && configured_guest(&edit.path).is_some();
        self.place.is_some() && self.edits.iter().any(is_left)
    }

    /// Whether the guest has a configuration that is only a fragment.
    pub fn replaces_damage(&self) -> bool {
        let is_replaced = |edit: &Edit| {
            Some(&edit.path) == self.place.as_ref() && edit.current != Content::Absent
        };
        self.adjustment.as_ref().is_some_and(|it| it.replaces_file)
            && self.edits.iter().any(is_replaced)
    }
}

impl Request {
    pub fn of_file(edit: Edit) -> Self {
        Self { files: vec![edit], ..Self::default() }
    }

    /// The same request, for the earlier file as a whole.
    pub fn of_whole_file(mut self) -> Self {
        if let (Some((_, goal)), Some(_)) = (&mut self.guest, &self.configuration)
            && let Goal::Restore(version) = *goal
        {
            *goal = Goal::Replace(version);
        }
        self
    }

    /// Asks the rule. `timeline` is that of the request's guest, if it has one.
    fn place(
        &self,
        timeline: Option<&Timeline>,
        whereabouts: &Whereabouts,
    ) -> Result<Option<String>, Refusal> {
        match timeline.zip(self.guest.as_ref()) {
            Some((timeline, (_, goal))) => decide(timeline, goal, whereabouts),
            None => Ok(None),
        }
    }
}

impl Store {
    /// `None` if the path has that content already.
    pub fn edit(&self, path: &str, wanted: Content) -> rusqlite::Result<Option<Edit>> {
        let current = self.content(self.current(path)?.as_ref())?;
        Ok((current != wanted).then(|| Edit { path: path.to_owned(), current, wanted }))
    }

    /// The content that a goal gives to a guest's configuration. It has no lock.
    pub fn content_for(&self, goal: &Goal) -> rusqlite::Result<Content> {
        let Some(version) = goal.version() else { return Ok(Content::Absent) };
        let mut content = self.content(self.select("id = ?", [version])?.first())?;
        if let Content::File(bytes) = &mut content
            && GuestConfig::new(bytes).lock().is_some()
        {
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            let kept: Vec<_> =
                lines.filter(|line| GuestConfig::new(line).lock().is_none()).collect();
            *bytes = kept.concat();
        }
        Ok(content)
    }
}

impl GuestIndex<'_> {
    /// The edits of a request, unless the rule refuses it.
    pub fn decide(
        &self,
        request: Request,
        whereabouts: &Whereabouts,
    ) -> rusqlite::Result<Result<Restoration, Refusal>> {
        let timeline = self.timeline_of(&request)?;
        let place = match request.place(timeline.as_deref(), whereabouts) {
            Ok(place) => place,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let mut content = request.configuration.clone();
        let mut adjustment = None;
        if let (Some(timeline), Some((_, goal)), Some(place), Some(Content::File(bytes))) =
            (&timeline, &request.guest, &place, &mut content)
        {
            adjustment = adjust(timeline, goal, place, whereabouts);
            let whole = || Some(timeline.file_at(goal.version()?)?.without_task());
            let config = adjustment.as_ref().map(|it| it.config.clone()).or_else(whole);
            // The earlier bytes may be no valid UTF-8, so they are kept if they are the result.
            if let Some(config) = config.filter(|config| *config != GuestConfig::new(bytes)) {
                let id = timeline.id();
                if self.has_altered_bytes(id, config.text())? {
                    return Ok(Err(Refusal::new(id, Reason::NotUtf8 { id })));
                }
                *bytes = config.text().into();
            }
            if let Goal::Replace(version) = goal
                && let Some(last) = timeline.last_file_of(*version)
            {
                *bytes = last.config.pass_identity_to(bytes);
            }
        }
        let mut edits = self.edits(content, timeline.as_deref(), place.as_deref())?;
        edits.extend(request.files.iter().cloned());
        Ok(Ok(Restoration { request, place, adjustment, edits }))
    }

    /// What a request differs in from /etc/pve, whether or not it may be restored.
    pub fn differences(&self, request: &Request) -> rusqlite::Result<Vec<Edit>> {
        let timeline = self.timeline_of(request)?;
        let file = match (&timeline, &request.guest) {
            (Some(timeline), Some((_, Goal::Move(version)))) => timeline.file_at(*version),
            (Some(timeline), _) => timeline.last_file(),
            (None, _) => None,
        };
        let place = file.map(|file| file.path.as_str());
        let mut edits = self.edits(request.configuration.clone(), timeline.as_deref(), place)?;
        edits.extend(request.files.iter().cloned());
        Ok(edits)
    }

    fn timeline_of(&self, request: &Request) -> rusqlite::Result<Option<Rc<Timeline>>> {
        let Some((id, goal)) = &request.guest else { return Ok(None) };
        self.timeline_with(*id, goal.version().as_slice()).map(Some)
    }

    /// The edits that give a guest this configuration.
    fn edits(
        &self,
        configuration: Option<Content>,
        timeline: Option<&Timeline>,
        place: Option<&str>,
    ) -> rusqlite::Result<Vec<Edit>> {
        let mut edits = Vec::new();
        if let Some(content) = configuration {
            let present = timeline.and_then(Timeline::present);
            if let Some(left) = present.filter(|file| Some(file.path.as_str()) != place) {
                edits.extend(self.store.edit(&left.path, Content::Absent)?);
            }
            if let Some(path) = place {
                edits.extend(self.store.edit(path, content)?);
            }
        }
        Ok(edits)
    }
}
