#include "actors/net/tls/pem.hpp"
#include "actors/node/config/self_signed.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "storage/storage_error.hpp"

#include <gtest/gtest.h>

namespace troupe {
namespace {

void use_certificate(sim::simulated_disk& disk) {
  tls::tls_options options;
  options.self_signed = tls::self_signed_options{.hosts = {"localhost", "::1"}};
  use_self_signed_certificate(disk, "/fixtures", options);
  EXPECT_EQ(options.certificate, "/fixtures/cert.pem");
  EXPECT_EQ(options.key, "/fixtures/key.pem");
}

bool holds_matching_pair(const sim::simulated_disk& disk) {
  const auto text = disk.contents("/fixtures/cert.pem") + disk.contents("/fixtures/key.pem");
  const auto pem = tls::memory_reader(text);
  const auto certificate = tls::read_pem(pem, PEM_read_bio_X509);
  const auto key = tls::read_pem(pem, PEM_read_bio_PrivateKey);
  return certificate && key && X509_check_private_key(certificate.get(), key.get()) == 1;
}

TEST(self_signed, keeps_an_existing_pair) {
  sim::simulated_disk disk{1};
  disk.make_directory("/fixtures");
  use_certificate(disk);
  const auto first = disk.contents("/fixtures/cert.pem");
  disk.crash();
  use_certificate(disk);
  EXPECT_EQ(disk.contents("/fixtures/cert.pem"), first);
  EXPECT_TRUE(holds_matching_pair(disk));
}

TEST(self_signed, a_crash_at_any_step_leads_to_a_matching_pair) {
  for (const auto* lost : {"/fixtures/cert.pem", "/fixtures/key.pem"}) {
    bool completed = false;
    for (std::uint64_t calls = 0; !completed; ++calls) {
      sim::simulated_disk disk{calls};
      disk.make_directory("/fixtures");
      use_certificate(disk);
      disk.remove(lost);
      disk.sync_directory("/fixtures");
      disk.fail_after(calls);
      try {
        use_certificate(disk);
        completed = true;
      } catch (const storage::storage_error&) {
        disk.crash();
      }
      disk.fail_after(std::nullopt);
      use_certificate(disk);
      EXPECT_TRUE(holds_matching_pair(disk)) << lost << " after " << calls << " calls";
    }
  }
}

} // namespace
} // namespace troupe
