#pragma once

#include <string>
#include <string_view>

namespace troupe::kubernetes {

struct decoded_value {
  /// Empty if the value needs no decoding or is not from Kubernetes.
  std::string json;
  /// The value is a Secret, whether or not `json` hides its data.
  bool secret = false;
};

/// Decodes a value of kube-apiserver for display, without its schemas: the kind and metadata by
/// name, and other fields by number with a guessed type. Of an encrypted value it shows the
/// provider. Accepts any bytes; the nesting and the number of decoded fields are bounded.
/// @param show_secrets whether to include the values of a Secret's data and annotations.
decoded_value decode_value(std::string_view value, bool show_secrets);

} // namespace troupe::kubernetes
