#pragma once

#include "actors/lease/lease_permissions.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

namespace troupe::lease {

/// A reader, as the lease manager uses it to check renewals.
using renewal_checker =
  caf::typed_actor<caf::replies_to<renewal_check_request>::with<renewal_check_reply>>;

} // namespace troupe::lease

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lease::renewal_check_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lease::renewal_check_reply)
