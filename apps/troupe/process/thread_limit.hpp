#pragma once

/// Reports a thread that cannot be started, with the limits that may be the cause. CAF and RocksDB
/// hang or abort if that happens while they start, so the process exits first.
namespace troupe::thread_limit {

/// From now on, a failure to start a thread is logged and ends the process with status 1.
/// @pre no other thread has been started.
void begin_startup();

/// From now on, such a failure is logged and returned to the caller.
void end_startup();

} // namespace troupe::thread_limit
