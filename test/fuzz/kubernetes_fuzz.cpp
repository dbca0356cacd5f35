// Fuzzes the decoder of Kubernetes' values. An input is a value, and also the data of a Secret.

#include "actors/runtime/text/kubernetes_value.hpp"
#include "actors/runtime/text/utf8.hpp"
#include "messages/ensure.hpp"
#include "test/support/kubernetes_objects.hpp"

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using kubernetes::decode_value;
  const std::string input{reinterpret_cast<const char*>(data), size};
  for (const auto& value : {input, test::kubernetes_object("Pod", input)}) {
    const auto hidden = decode_value(value, false);
    const auto shown = decode_value(value, true);
    ensure(shown.json.empty()
             || (nlohmann::json::accept(shown.json) && nlohmann::json::accept(hidden.json)),
           "the output is JSON");
    ensure(is_utf8(shown.json), "the output is UTF-8");
    ensure(hidden.secret == shown.secret && (hidden.secret || hidden.json == shown.json),
           "only Secrets are hidden");
  }
  static const auto expected = decode_value(test::kubernetes_secret("x"), false).json;
  ensure(decode_value(test::kubernetes_secret(input), false).json == expected,
         "a hidden Secret does not depend on its data");
  return 0;
}
