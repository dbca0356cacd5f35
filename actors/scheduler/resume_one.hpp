#pragma once

#include <caf/fwd.hpp>
#include <caf/resumable.hpp>
#include <optional>

namespace troupe::inlining {

/// Has the effect of `job.resume(context, 1)`, without CAF's round over the queues of streams and
/// its clock read, which take a third of the instructions of a dispatch. The actor must use no
/// streams.
///
/// Does nothing and returns nothing unless the job is a running event-based actor whose next
/// message is an ordinary one. The caller then uses `resume`.
std::optional<caf::resumable::resume_result> try_resume_one(caf::resumable& job,
                                                            caf::execution_unit* context);

} // namespace troupe::inlining
