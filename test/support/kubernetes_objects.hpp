// Builds values in the protobuf encoding that kube-apiserver stores.

#pragma once

#include <google/protobuf/unknown_field_set.h>
#include <string>

namespace troupe::test {

inline std::string bytes_field(int number, const std::string& bytes) {
  google::protobuf::UnknownFieldSet fields;
  fields.AddLengthDelimited(number, bytes);
  std::string encoded;
  fields.SerializeToString(&encoded);
  return encoded;
}

inline std::string pair_field(int number, const std::string& first, const std::string& second) {
  return bytes_field(number, bytes_field(1, first) + bytes_field(2, second));
}

inline std::string kubernetes_object(const std::string& kind, const std::string& fields) {
  return std::string{"k8s\0", 4} + pair_field(1, "v1", kind) + bytes_field(2, fields);
}

/// Has `password` in its data and in an annotation.
inline std::string kubernetes_secret(const std::string& password) {
  const auto metadata = bytes_field(1, "db") + pair_field(12, "applied", password);
  return kubernetes_object("Secret", bytes_field(1, metadata) + pair_field(2, "password", password)
                                       + bytes_field(3, "Opaque"));
}

} // namespace troupe::test
