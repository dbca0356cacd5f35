#pragma once

#include "actors/read/backup_streams.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <string>

namespace troupe::read {

/// Builds backups in etcd's format, one at a time. It blocks, so it must be detached.
using snapshot_converter_actor =
  caf::typed_actor<caf::replies_to<convert_snapshot>::with<converted_snapshot>>;

/// Works in `data_dir`/etcd-snapshot.part, and first removes what a crash has left there.
snapshot_converter_actor::behavior_type
snapshot_converter_behavior(snapshot_converter_actor::pointer self, const std::string& data_dir);

} // namespace troupe::read

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::convert_snapshot)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::converted_snapshot)
