#pragma once

#include "storage/engine/engine.hpp"
#include "storage/etcd/database.hpp"
#include "storage/etcd/import.hpp"

#include <functional>
#include <string_view>

namespace troupe::etcd {

using plain_record_sink =
  std::function<void(storage::family where, std::string_view key, std::string_view value)>;

/// Converts etcd's leases, users, roles and auth settings into the records of the families `lease`
/// and `auth`, and fills in the fields of `report` that describe them.
/// @throws storage_error data_damaged, also if auth is on and no user could administer it.
void convert_plain_records(const database& from, const plain_record_sink& sink,
                           import_report& report);

} // namespace troupe::etcd
