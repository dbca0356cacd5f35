#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/encryption/age_cipher.hpp"
#include "apps/troupectl/encryption/age_primitives.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/system/process.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

namespace troupe::ctl {
namespace {

constexpr std::size_t age_chunk_bytes = 64 << 10;

/// The stock programs make the key, and are the judge.
class age_files : public testing::Test {
protected:
  void SetUp() override {
    ASSERT_EQ(run_program({"age-keygen", "-o", path("key")}, {}).problem, "");
    ASSERT_EQ(run_program({"age-keygen", "-y", "-o", path("public"), path("key")}, {}).problem, "");
    keys = keys_of({"--identity", path("key"), "--encrypt-to", path("public")});
  }

  static age::keyring keys_of(const std::vector<std::string>& arguments) {
    return keyring_of(parse_arguments(arguments, {&encrypt_to_flag, &identity_flag}).flags);
  }

  static std::string error_of(const std::vector<std::string>& arguments) try {
    keys_of(arguments);
    return "no error";
  } catch (const command_failed& error) {
    return error.what();
  }

  std::string path(const std::string& name) const {
    return directory.path() + "/" + name;
  }

  std::string read(const std::string& name) const {
    std::ostringstream bytes;
    bytes << std::ifstream{path(name)}.rdbuf();
    return bytes.str();
  }

  std::string write(const std::string& name, const std::string& bytes) const {
    std::ofstream{path(name)} << bytes;
    return path(name);
  }

  std::string encrypted(const std::string& content) const {
    age::encryptor cipher{keys.recipients};
    auto file = cipher.header_with(cipher.stanzas());
    for (std::size_t at = 0; at < content.size(); at += 40'000)
      file += cipher.add(content.substr(at, 40'000));
    return file + cipher.finish();
  }

  std::string decrypted(const std::string& file) const {
    const auto header = age::parse_header(file);
    auto cipher = age::decryptor::open(header, keys.identities).value();
    // The first piece ends inside the nonce.
    auto content = cipher.add(file.substr(header.size_bytes, 7));
    content += cipher.add(file.substr(header.size_bytes + 7));
    return content + cipher.finish();
  }

  temporary_directory directory{testing::TempDir(), "age-"};
  age::keyring keys;
};

TEST_F(age_files, interoperate_with_stock_age_at_chunk_boundaries) {
  // The last size needs a second byte of the chunk counter.
  for (const auto size : {std::size_t{0}, std::size_t{1}, age_chunk_bytes - 1, age_chunk_bytes,
                          age_chunk_bytes + 1, 2 * age_chunk_bytes, 257 * age_chunk_bytes}) {
    const auto content = age::random_bytes(size);
    write("out", "");
    const auto ours = write("ours", encrypted(content));
    ASSERT_EQ(run_program({"age", "-d", "-i", path("key"), "-o", path("out"), ours}, {}).code, 0);
    EXPECT_TRUE(read("out") == content) << size;
    const auto in = write("in", content);
    ASSERT_EQ(run_program({"age", "-R", path("public"), "-o", path("theirs"), in}, {}).code, 0);
    EXPECT_TRUE(decrypted(read("theirs")) == content) << size;
  }
}

TEST_F(age_files, reject_dropped_swapped_and_appended_chunks) {
  const auto file = encrypted(age::random_bytes(3 * age_chunk_bytes));
  const auto sealed = age_chunk_bytes + age::tag_bytes;
  const auto start = file.substr(0, file.size() - 3 * sealed);
  const auto chunk = [&](std::size_t index) {
    return file.substr(start.size() + index * sealed, sealed);
  };
  EXPECT_THROW(decrypted(start), age::corrupt_file);
  EXPECT_THROW(decrypted(start + chunk(0) + chunk(1)), age::corrupt_file);
  EXPECT_THROW(decrypted(start + chunk(1) + chunk(0) + chunk(2)), age::corrupt_file);
  EXPECT_THROW(decrypted(file + "x"), age::corrupt_file);
}

TEST_F(age_files, key_files_may_come_from_windows) {
  const auto text = read("key");
  std::string crlf = "\xef\xbb\xbf";
  for (const char each : text)
    crlf += each == '\n' ? " \r\n" : std::string{each};
  for (const auto& variant : {crlf, text.substr(0, text.size() - 1)})
    EXPECT_EQ(keys_of({"--identity", write("variant", variant)}).identities.at(0).as_recipient,
              keys.recipients.at(0));
  const auto key = to_string(keys.recipients.at(0));
  EXPECT_EQ(key + "\n", read("public"));
  EXPECT_EQ(keys_of({"--encrypt-to", key + "," + path("public")}).recipients, keys.recipients);
}

TEST_F(age_files, identity_file_may_also_hold_unsupported_keys) {
  const auto mixed = "AGE-SECRET-KEY-PQ-1QQQQ\nAGE-PLUGIN-YUBIKEY-1QQQQ\n" + read("key");
  const auto found = keys_of({"--identity", write("mixed", mixed)}).identities;
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].as_recipient, keys.recipients.at(0));
}

TEST_F(age_files, bad_keys_are_refused_without_printing_a_private_one) {
  const auto key = to_string(keys.recipients.at(0));
  const auto secret = read("key").substr(read("key").find("AGE-SECRET"), 74);
  const auto post_quantum = "AGE-SECRET-KEY-PQ-" + secret.substr(15);
  auto mistyped = key;
  mistyped[10] = key[10] == 'q' ? 'p' : 'q';
  for (const auto& [name, value, problem] : std::vector<std::array<std::string, 3>>{
         {"--encrypt-to", "", "a value is empty"},
         {"--encrypt-to", key + ",", "a value is empty"},
         {"--encrypt-to", mistyped, "mistyped"},
         {"--encrypt-to", key.substr(0, 30), "incomplete"},
         {"--encrypt-to", to_string(age::recipient{std::string(32, '\0')}), "not a valid X25519"},
         {"--encrypt-to", "age1yubikey1" + key.substr(4), "age plugins"},
         {"--encrypt-to", "age1pq1" + key.substr(4), "post-quantum"},
         {"--identity", post_quantum, "must not be on the command line"},
         {"--identity", write("post-quantum", post_quantum), "no X25519 key"},
         {"--encrypt-to", "ssh-ed25519 AAAA", "SSH keys"},
         {"--encrypt-to", secret, "must not be on the command line"},
         {"--encrypt-to", path("key"), "this is a private key"},
         {"--encrypt-to", write("comment", "# nothing\n"), "has no key"},
         {"--encrypt-to", write("second", key + "\n" + mistyped), "line 2 of"},
         {"--encrypt-to", path("missing"), "No such file"},
         {"--identity", secret, "must not be on the command line"},
         {"--identity", path("public"), "this is a public key"},
         {"--identity", write("short", secret.substr(0, 70)), "incomplete"},
         {"--identity", write("locked", encrypted(secret)), "age --decrypt"},
         {"--identity", write("wide", {"\xff\xfe#\0", 4}), "save it as UTF-8"},
         {"--identity", directory.path(), "Is a directory"},
         {"--identity", "/dev/zero", "larger than 1 MiB"}}) {
    const auto error = error_of({name + "=" + value});
    EXPECT_NE(error.find(problem), std::string::npos) << error;
    EXPECT_EQ(error.find(secret.substr(20, 20)), std::string::npos) << error;
  }
}

} // namespace
} // namespace troupe::ctl
