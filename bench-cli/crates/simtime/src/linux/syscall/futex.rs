//! Emulates futexes. Waiting threads are queued in the tracer, not in the real kernel.

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;

use super::types::{ClockSource, Timespec};
use super::{Action, Restart, SyscallError, SyscallResult, SystemCall, Wakeup, time, unsupported};
use crate::platform::clock::NEVER;
use crate::platform::kernel::thread::{FutexKey, FutexWait, Resume, State, Wait};
use crate::platform::memory::Ptr;
use crate::platform::procfs;

const ANY_BITS: u32 = u32::MAX;
const FUTEX_LOCK_PI2: i32 = 13;

/// A futex word in the calling process.
#[derive(Clone, Copy)]
struct Word {
    address: Ptr<u32>,
    is_private: bool,
}

impl Word {
    fn key(self, call: &mut SystemCall) -> Result<FutexKey, SyscallError> {
        if !self.address.0.is_multiple_of(4) {
            return Err(Errno::EINVAL.into());
        }
        if self.is_private {
            return Ok(FutexKey::Private(call.pid, self.address.0));
        }
        call.memory().read(self.address)?;
        let Some((file, offset)) = procfs::shared_mapping(call.tid, self.address.0) else {
            return Ok(FutexKey::Anonymous(call.pid, self.address.0));
        };
        if !call
            .kernel
            .options
            .machine
            .claim_file(file, call.kernel.options.index)
        {
            return Err(unsupported("shares a futex with another node"));
        }
        Ok(FutexKey::Shared(file, offset))
    }
}

/// Emulates `futex`. Operations on two futexes use the `timeout` argument as a count, `val2` in futex(2).
pub fn futex(
    call: &mut SystemCall,
    uaddr: Ptr<u32>,
    futex_op: i32,
    val: u32,
    timeout: Ptr<Timespec>,
    uaddr2: Ptr<u32>,
    val3: u32,
) -> SyscallResult {
    let is_private = futex_op & libc::FUTEX_PRIVATE_FLAG != 0;
    let (word, word2) = (
        Word {
            address: uaddr,
            is_private,
        },
        Word {
            address: uaddr2,
            is_private,
        },
    );
    let (command, val2) = (futex_op & libc::FUTEX_CMD_MASK, timeout.0 as i32);
    let clock = if futex_op & libc::FUTEX_CLOCK_REALTIME != 0 {
        ClockSource::Realtime
    } else {
        ClockSource::Monotonic
    };
    match command {
        libc::FUTEX_WAIT_BITSET => {
            let deadline = deadline(call, timeout, clock, true)?;
            wait(call, word, val, val3, deadline)
        }
        FUTEX_LOCK_PI2 => lock_pi(call, futex_op, timeout, clock),
        libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CMP_REQUEUE_PI => Err(unsupported(
            "calls futex to requeue with priority inheritance",
        )),
        _ if clock == ClockSource::Realtime => Err(Errno::ENOSYS.into()),
        libc::FUTEX_WAIT => {
            let deadline = deadline(call, timeout, clock, false)?;
            wait(call, word, val, ANY_BITS, deadline)
        }
        libc::FUTEX_WAKE => {
            call.kernel.hook_wakes(call.tid, call.registers);
            wake(call, word, val as i32, ANY_BITS).map(Action::Return)
        }
        libc::FUTEX_WAKE_BITSET => wake(call, word, val as i32, val3).map(Action::Return),
        libc::FUTEX_REQUEUE => requeue(call, word, word2, val as i32, val2, None),
        libc::FUTEX_CMP_REQUEUE => requeue(call, word, word2, val as i32, val2, Some(val3)),
        libc::FUTEX_WAKE_OP => wake_op(call, word, word2, val as i32, val2, val3),
        libc::FUTEX_LOCK_PI => lock_pi(call, futex_op, timeout, ClockSource::Realtime),
        libc::FUTEX_TRYLOCK_PI | libc::FUTEX_UNLOCK_PI => Ok(Action::Native),
        _ => Err(Errno::ENOSYS.into()),
    }
}

fn deadline(
    call: &mut SystemCall,
    timeout: Ptr<Timespec>,
    clock: ClockSource,
    is_absolute: bool,
) -> Result<u64, SyscallError> {
    if let Some(deadline) = call.pending().deadline {
        return Ok(deadline);
    }
    let deadline = match call.memory().read_optional(timeout)? {
        Some(timeout) => time::expiration(call, clock, timeout.to_nanos()?, is_absolute)?,
        None => NEVER,
    };
    Ok(*call.pending().deadline.insert(deadline))
}

/// Emulates `FUTEX_WAIT`: blocks the thread if the futex word equals `value`. `FUTEX_WAKE` completes the call
/// directly, so this handler runs a second time only after a timeout or a signal.
fn wait(
    call: &mut SystemCall,
    word: Word,
    value: u32,
    bitset: u32,
    deadline: u64,
) -> SyscallResult {
    if bitset == 0 {
        return Err(Errno::EINVAL.into());
    }
    let enter_queue = |call: &mut SystemCall| {
        let key = word.key(call)?;
        if call.memory().read(word.address)? != value {
            return Err(SyscallError::from(Errno::EAGAIN));
        }
        Ok(Wait::Futex(FutexWait {
            key,
            bitset,
            address: word.address.0,
            value,
        }))
    };
    let first = call
        .is_first_attempt()
        .then(|| enter_queue(call))
        .transpose()?;
    match call.wait(deadline, |call| first.map_or_else(|| enter_queue(call), Ok))? {
        Wakeup::TimedOut => Err(Errno::ETIMEDOUT.into()),
        Wakeup::Interrupted if deadline == NEVER => Ok(Restart::IfRequested.into()),
        Wakeup::Interrupted => Ok(Restart::WithoutHandler.into()),
    }
}

/// Returns the threads that wait for a futex, in the order of their arrival.
fn waiters(call: &SystemCall, key: FutexKey, bitset: u32) -> Vec<Pid> {
    let threads = call.kernel.threads.iter();
    let mut queue: Vec<_> = threads
        .filter(|thread| {
            thread
                .futex()
                .is_some_and(|futex| futex.key == key && futex.bitset & bitset != 0)
        })
        .collect();
    queue.sort_by_key(|thread| thread.sequence);
    queue.iter().map(|thread| thread.tid).collect()
}

fn wake(call: &mut SystemCall, word: Word, count: i32, bitset: u32) -> Result<i64, SyscallError> {
    if bitset == 0 {
        return Err(Errno::EINVAL.into());
    }
    let key = word.key(call)?;
    let mut woken = waiters(call, key, bitset);
    // Linux wakes one waiter even if `count` is zero or negative.
    woken.truncate(count.max(1) as usize);
    woken
        .iter()
        .for_each(|tid| call.kernel.wake(*tid, Resume::Return(0)));
    Ok(woken.len() as i64)
}

fn requeue(
    call: &mut SystemCall,
    from: Word,
    to: Word,
    wake_count: i32,
    requeue_count: i32,
    expected: Option<u32>,
) -> SyscallResult {
    let (Ok(wake_count), Ok(requeue_count)) =
        (usize::try_from(wake_count), usize::try_from(requeue_count))
    else {
        return Err(Errno::EINVAL.into());
    };
    let (key, new_key) = (from.key(call)?, to.key(call)?);
    if expected.is_some() && expected != Some(call.memory().read(from.address)?) {
        return Err(Errno::EAGAIN.into());
    }
    let mut queue = waiters(call, key, ANY_BITS);
    queue.truncate(wake_count + requeue_count);
    for (index, &tid) in queue.iter().enumerate() {
        if index < wake_count {
            call.kernel.wake(tid, Resume::Return(0));
        } else if let State::Blocked(Wait::Futex(futex)) = &mut call.kernel.thread(tid).state {
            futex.key = new_key;
        }
    }
    Ok(Action::Return(queue.len() as i64))
}

fn wake_op(
    call: &mut SystemCall,
    first: Word,
    second: Word,
    count: i32,
    count2: i32,
    operation: u32,
) -> SyscallResult {
    let old = call.memory().read(second.address)? as i32;
    // Let the real kernel validate the operation and update the second word. It wakes no thread, since all
    // waiters are queued in the tracer.
    call.execute()?;
    let operand = (operation as i32) << 20 >> 20;
    let holds = match (operation >> 24 & 15) as i32 {
        libc::FUTEX_OP_CMP_EQ => old == operand,
        libc::FUTEX_OP_CMP_NE => old != operand,
        libc::FUTEX_OP_CMP_LT => old < operand,
        libc::FUTEX_OP_CMP_LE => old <= operand,
        libc::FUTEX_OP_CMP_GT => old > operand,
        _ => old >= operand,
    };
    let woken = wake(call, first, count, ANY_BITS)?;
    Ok(Action::Return(
        woken
            + if holds {
                wake(call, second, count2, ANY_BITS)?
            } else {
                0
            },
    ))
}

/// Tries to take a priority-inheritance futex whenever another thread has run.
fn lock_pi(
    call: &mut SystemCall,
    futex_op: i32,
    timeout: Ptr<Timespec>,
    clock: ClockSource,
) -> SyscallResult {
    let deadline = deadline(call, timeout, clock, true)?;
    let owner = call
        .memory()
        .read(Ptr::<u32>::new(call.registers.arguments()[0]))?
        & libc::FUTEX_TID_MASK;
    if call.kernel.ids.to_real(owner as i32).is_some() {
        return Err(unsupported(
            "calls futex with priority inheritance, on a word that holds the result of gettid",
        ));
    }
    let try_lock = futex_op & libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_TRYLOCK_PI;
    match call.execute_with(&[(1, try_lock as u64), (3, 0)]) {
        Err(SyscallError::Failed(Errno::EAGAIN)) => {
            match call.wait(deadline, |_| Ok(Wait::Activity))? {
                Wakeup::TimedOut => Err(Errno::ETIMEDOUT.into()),
                Wakeup::Interrupted => Ok(Restart::Always.into()),
            }
        }
        result => result.map(Action::Return),
    }
}
