//! The choices that make up a node.

use bench_evidence::causes::Defect;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Design {
    pub peers: Peers,
    pub sends: Sends,
    pub content: BatchContent,
    pub replies: Replies,
    pub bug: Option<Bug>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peers {
    Suggested,
    Star,
    All,
    /// All, but only one at a time.
    InTurn,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sends {
    /// A timer, if there is one, only repeats messages.
    AtOnce,
    OnTick,
    AtSizeOrTimeout,
    /// Each new value starts the timer anew.
    AfterPause,
    /// On a tick. The whole state goes in pages, and other values wait for the next tick.
    WithCap,
    /// On a tick that begins after a second.
    AfterDelay,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchContent {
    New,
    Unconfirmed,
    WholeState,
    /// New values, which also travel in replies. The centre of a star sends nothing else.
    InReplies,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replies {
    None,
    AtOnce,
    WithNextBatch,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// [`Defect::OmitsValue`] is the loss that only partitions show.
    Has(Defect),
    /// One node drops the third value.
    LosesEarly,
    /// One node drops the values of the last third of a whole run.
    LosesLate,
    /// It is correct until a partition has the wrong length, or ends at the wrong moment.
    Repairs(Repair),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repair {
    /// It sends a request ten times.
    GivesUp,
    /// It doubles the wait before each repeat, without a cap.
    DoublesWait,
    /// It sends what a peer lacks only along with a new value.
    WithNextValue,
    /// A reply confirms all earlier requests too.
    AcksPastGap,
}

const BUGS: [Bug; 17] = [
    Bug::Has(Defect::ClientWaits),
    Bug::Has(Defect::SendsNothing),
    Bug::Has(Defect::SendsOneWay),
    Bug::Has(Defect::WaitsForReplies),
    Bug::Has(Defect::OmitsValue),
    Bug::Has(Defect::ForwardsKnown),
    Bug::Has(Defect::NeverAnswers),
    Bug::Has(Defect::RepeatsEarly),
    Bug::Has(Defect::RepeatsBehindBatcher),
    Bug::Has(Defect::SendsOneByOne),
    Bug::Has(Defect::SendsToItself),
    Bug::LosesEarly,
    Bug::LosesLate,
    Bug::Repairs(Repair::GivesUp),
    Bug::Repairs(Repair::DoublesWait),
    Bug::Repairs(Repair::WithNextValue),
    Bug::Repairs(Repair::AcksPastGap),
];

impl Design {
    /// Lists every design whose choices do not contradict each other.
    pub fn all() -> Vec<Design> {
        let mut designs = Vec::new();
        for peers in [Peers::Suggested, Peers::Star, Peers::All, Peers::InTurn] {
            for sends in [
                Sends::AtOnce,
                Sends::OnTick,
                Sends::AtSizeOrTimeout,
                Sends::AfterPause,
                Sends::WithCap,
                Sends::AfterDelay,
            ] {
                for content in [
                    BatchContent::New,
                    BatchContent::Unconfirmed,
                    BatchContent::WholeState,
                    BatchContent::InReplies,
                ] {
                    for replies in [Replies::None, Replies::AtOnce, Replies::WithNextBatch] {
                        let bugs = BUGS.map(Some).into_iter().chain([None]);
                        designs.extend(bugs.map(|bug| Design {
                            peers,
                            sends,
                            content,
                            replies,
                            bug,
                        }));
                    }
                }
            }
        }
        designs.retain(|design| design.is_consistent() && design.can_have_its_bug());
        designs
    }

    fn is_consistent(self) -> bool {
        let needs_replies = matches!(
            self.content,
            BatchContent::Unconfirmed | BatchContent::InReplies
        );
        !(needs_replies && self.replies == Replies::None)
    }

    fn can_have_its_bug(self) -> bool {
        let defect = match self.bug {
            Some(Bug::Has(defect)) => defect,
            Some(Bug::Repairs(Repair::WithNextValue)) => return self.resends(),
            Some(Bug::Repairs(_)) => {
                return self.content == BatchContent::New && self.replies == Replies::AtOnce;
            }
            _ => return true,
        };
        let sends_new = self.content == BatchContent::New;
        let is_prompt = self.sends == Sends::AtOnce;
        match defect {
            Defect::Hangs | Defect::Crashes | Defect::PrintsInvalidLine => false,
            Defect::ClientWaits => {
                self.replies != Replies::None && self.content != BatchContent::InReplies
            }
            Defect::SendsOneWay => self.content != BatchContent::InReplies,
            Defect::OmitsValue => !self.resends(),
            Defect::ForwardsKnown => sends_new && is_prompt,
            Defect::NeverAnswers => sends_new && self.replies == Replies::None,
            Defect::WaitsForReplies | Defect::RepeatsBehindBatcher => {
                sends_new && is_prompt && self.replies == Replies::AtOnce
            }
            Defect::RepeatsEarly => sends_new && self.replies != Replies::None,
            Defect::SendsOneByOne => sends_new && !is_prompt,
            Defect::SendsNothing | Defect::SendsToItself => true,
            Defect::FallsBehind | Defect::SkipsValue => false,
        }
    }

    pub fn has(self, defect: Defect) -> bool {
        self.bug == Some(Bug::Has(defect))
    }

    pub(crate) fn repairs(self, repair: Repair) -> bool {
        self.bug == Some(Bug::Repairs(repair))
    }

    pub fn has_timer(self) -> bool {
        self.sends != Sends::AtOnce
            || self.content != BatchContent::New
            || self.peers == Peers::InTurn
            || self.replies == Replies::WithNextBatch
    }

    /// Returns whether a value that a partition has dropped is sent again.
    pub fn resends(self) -> bool {
        matches!(
            self.content,
            BatchContent::Unconfirmed | BatchContent::WholeState
        ) || self.retry_ms().is_some()
    }

    /// Returns after how long an unanswered request is repeated. A round trip takes 200 ms.
    pub fn retry_ms(self) -> Option<u64> {
        match self.bug? {
            Bug::Has(Defect::RepeatsEarly) => Some(130),
            Bug::Has(Defect::RepeatsBehindBatcher) => Some(230),
            Bug::Has(Defect::NeverAnswers)
            | Bug::Repairs(Repair::GivesUp | Repair::AcksPastGap) => Some(1070),
            Bug::Repairs(Repair::DoublesWait) => Some(410),
            _ => None,
        }
    }
}
