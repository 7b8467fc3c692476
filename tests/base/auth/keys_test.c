/* The folder of keys: what is taken, what is refused, and that a refusal changes nothing. */
#include "base/auth/keys.h"

#include "base/auth/auth.h"
#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "tests/base/auth/issuer.h"
#include "tests/log/fixture/folder.h"

#include <errno.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char folder[FOLDER_PATH_SIZE];
static struct clog_error err;
static struct keys *keys;

static int enter(void **state)
{
	(void)state;
	folder_enter(folder);
	keys = NULL;
	err = (struct clog_error){0};
	return 0;
}

static int leave(void **state)
{
	(void)state;
	keys_destroy(keys);
	folder_leave(folder);
	return 0;
}

static int load(const char *from)
{
	const struct auth_issuer issuer = {.folder = from, .audience = "clog"};
	return keys_create(&keys, &issuer, &err);
}

/* Makes a key, publishes it under the name and forgets it. */
static void publish(const char *kind, unsigned bits, const char *name)
{
	EVP_PKEY *const key = issuer_key(kind, bits);
	issuer_publish(key, ".", name);
	EVP_PKEY_free(key);
}

static void assert_refused(int status, const char *name, const char *reason)
{
	assert_int_equal(load("."), status);
	assert_int_equal(err.code, status);
	assert_non_null(strstr(err.text, name));
	assert_non_null(strstr(err.text, reason));
	assert_null(keys);
}

static void keys_are_found_by_their_files_names(void **state)
{
	(void)state;
	publish("RSA", 2048, "first.pem");
	publish("P-256", 0, "second.pem");
	issuer_write(".", "README", "no key", 6);
	issuer_write(".", ".hidden.pem", "no key", 6);
	assert_int_equal(load("."), 0);
	assert_int_equal(keys->count, 2);
	assert_string_equal(keys->audience, "clog");
	assert_string_equal(keys_find(keys, "first")->algorithm, "RS256");
	assert_int_equal(keys_find(keys, "first")->signature_size, 256);
	assert_string_equal(keys_find(keys, "second")->algorithm, "ES256");
	assert_null(keys_find(keys, "third"));
	assert_null(keys_find(keys, ""));
	assert_null(keys_find(keys, NULL)); /* which of the two? */
}

static void one_key_needs_no_id(void **state)
{
	(void)state;
	publish("P-256", 0, "only.pem");
	assert_int_equal(load("."), 0);
	assert_ptr_equal(keys_find(keys, NULL), keys_find(keys, "only"));
}

static void an_empty_folder_has_no_keys(void **state)
{
	(void)state;
	assert_int_equal(load("."), 0);
	assert_int_equal(keys->count, 0);
	assert_null(keys_find(keys, NULL));
}

static void a_short_rsa_key_is_refused(void **state)
{
	(void)state;
	publish("RSA", 1024, "short.pem");
	assert_refused(-EINVAL, "./short.pem", "unsupported RSA key size of 1024 bits");
}

static void another_curve_is_refused(void **state)
{
	(void)state;
	publish("P-384", 0, "curve.pem");
	assert_refused(-EINVAL, "./curve.pem", "unsupported elliptic curve: expected P-256");
}

static void a_key_of_the_same_size_on_another_curve_is_refused(void **state)
{
	(void)state;
	publish("secp256k1", 0, "curve.pem");
	assert_refused(-EINVAL, "./curve.pem", "unsupported elliptic curve: expected P-256");
}

static void a_key_of_another_kind_is_refused(void **state)
{
	(void)state;
	EVP_PKEY *const key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
	issuer_publish(key, ".", "edwards.pem");
	EVP_PKEY_free(key);
	assert_refused(-EINVAL, "./edwards.pem", "unsupported key type: expected RSA, or EC on the curve P-256");
}

static void a_private_key_is_refused(void **state)
{
	(void)state;
	EVP_PKEY *const key = issuer_key("P-256", 0);
	issuer_betray(key, ".", "private.pem");
	EVP_PKEY_free(key);
	assert_refused(-EINVAL, "./private.pem", "a private key");
}

static void what_is_no_key_is_refused(void **state)
{
	(void)state;
	issuer_write(".", "text.pem", "hello", 5);
	assert_refused(-EBADMSG, "./text.pem", "no public key in PEM");
	issuer_write(".", "text.pem", "", 0);
	assert_refused(-EBADMSG, "./text.pem", "no public key in PEM");
}

static void a_file_has_a_bound(void **state)
{
	(void)state;
	static const char zeros[KEYS_FILE_SIZE_MAX + 1];
	issuer_write(".", "large.pem", zeros, sizeof zeros);
	assert_refused(-EBADMSG, "./large.pem", "the key file is too large (at most 262144 bytes)");
	issuer_write(".", "large.pem", zeros, sizeof zeros - 1);
	assert_refused(-EBADMSG, "./large.pem", "no public key in PEM");
}

static void what_is_no_file_is_refused_and_not_waited_for(void **state)
{
	(void)state;
	assert_int_equal(mkfifo("pipe.pem", 0600), 0);
	assert_refused(-EINVAL, "./pipe.pem", "not a regular file");
	assert_int_equal(unlink("pipe.pem"), 0);
	assert_int_equal(mkdir("folder.pem", 0700), 0);
	assert_refused(-EINVAL, "./folder.pem", "not a regular file");
	assert_int_equal(rmdir("folder.pem"), 0);
	assert_int_equal(symlink("nowhere", "dead.pem"), 0);
	assert_refused(-ENOENT, "./dead.pem", "No such file");
	assert_int_equal(unlink("dead.pem"), 0);
}

static void the_longest_name_that_a_file_can_have_is_an_id(void **state)
{
	(void)state;
	char name[NAME_MAX + 1];
	memset(name, 'k', sizeof name);
	snprintf(name + NAME_MAX - 4, 5, ".pem");
	publish("P-256", 0, name);
	assert_int_equal(load("."), 0);
	name[NAME_MAX - 4] = '\0';
	assert_non_null(keys_find(keys, name));
}

/* A file as a Windows editor saves it, and an old Mac's. */
static void marks_and_line_ends_of_editors_do_not_matter(void **state)
{
	(void)state;
	static const char *const ends[] = {"\r\n", "\r"};
	char line[128], text[1024];
	publish("P-256", 0, "k");
	for (size_t i = 0; i < 2; i++) {
		FILE *const file = fopen("k", "r");
		assert_non_null(file);
		snprintf(text, sizeof text, "\xef\xbb\xbf");
		while (fgets(line, sizeof line, file) != NULL) {
			line[strcspn(line, "\n")] = '\0';
			const size_t size = strlen(text);
			snprintf(text + size, sizeof text - size, "%s%s", line, ends[i]);
		}
		fclose(file);
		issuer_write(".", "k.pem", text, strlen(text));
		assert_int_equal(load("."), 0);
		assert_int_equal(keys->count, 1);
		keys_destroy(keys);
		keys = NULL;
	}
	issuer_write(".", "k.pem", "\xff\xfe-\0-\0", 6);
	assert_refused(-EINVAL, "./k.pem", "the text is in UTF-16; save it as UTF-8");
}

static void the_stamp_changes_with_the_files_of_keys(void **state)
{
	(void)state;
	uint64_t before = fileset_stamp(".", AUTH_KEY_FILES);
	assert_true(before != fileset_stamp("./nowhere", AUTH_KEY_FILES));
	issuer_write(".", "README", "no key", 6);
	assert_true(fileset_stamp(".", AUTH_KEY_FILES) == before);
	/* As Kubernetes changes a secret: the files are links through a link to a folder, which is replaced. */
	assert_int_equal(
		mkdir("1", 0700) | mkdir("2", 0700) | symlink("1", "..data") | symlink("..data/k.pem", "k.pem"), 0);
	issuer_write("1", "k.pem", "one", 3);
	issuer_write("2", "k.pem", "two", 3);
	uint64_t after = fileset_stamp(".", AUTH_KEY_FILES);
	assert_true(after != before);
	before = after;
	assert_int_equal(symlink("2", "..fresh") | rename("..fresh", "..data"), 0);
	after = fileset_stamp(".", AUTH_KEY_FILES);
	assert_true(after != before);
	before = after;
	assert_int_equal(rename("k.pem", "other.pem"), 0);
	assert_true(fileset_stamp(".", AUTH_KEY_FILES) != before);
}

static void there_are_so_many_keys_and_no_more(void **state)
{
	(void)state;
	char name[32];
	for (unsigned i = 0; i < KEYS_MAX; i++) {
		snprintf(name, sizeof name, "%u.pem", i);
		publish("P-256", 0, name);
	}
	assert_int_equal(load("."), 0);
	keys_destroy(keys);
	keys = NULL;
	publish("P-256", 0, "more.pem");
	assert_refused(-EINVAL, ".", "too many keys (at most 64)");
}

static void a_folder_that_is_not_there_is_told(void **state)
{
	(void)state;
	assert_int_equal(load("./nowhere"), -ENOENT);
	assert_string_equal(err.text, "./nowhere: No such file or directory");
}

static void a_refusal_leaves_the_keys_that_were_there(void **state)
{
	(void)state;
	const struct auth_issuer issuer = {.folder = ".", .audience = "clog"};
	struct auth_access *access;
	struct auth_principal principal;
	char name[AUTH_NAME_SIZE], token[ISSUER_TOKEN_SIZE];
	EVP_PKEY *const key = issuer_key("P-256", 0);
	issuer_publish(key, ".", "only.pem");
	issuer_token(key, "{\"alg\":\"ES256\"}", "{\"sub\":\"bob\",\"aud\":\"clog\",\"exp\":9000000000}", token);
	EVP_PKEY_free(key);
	assert_int_equal(auth_access_create(&access), 0);
	assert_int_equal(auth_access_bearer(access, token, strlen(token), name, &principal, &err), -EACCES);
	assert_string_equal(err.text, "JSON Web Tokens are not accepted: no verification keys are configured on this member");
	assert_int_equal(auth_access_keys(access, &issuer, &err), 0);
	assert_int_equal(auth_access_bearer(access, token, strlen(token), name, &principal, &err), 0);
	issuer_write(".", "wrong.pem", "hello", 5);
	assert_int_equal(auth_access_keys(access, &issuer, &err), -EBADMSG);
	assert_int_equal(auth_access_bearer(access, token, strlen(token), name, &principal, &err), 0);
	assert_int_equal(unlink("wrong.pem") | unlink("only.pem"), 0);
	assert_int_equal(auth_access_keys(access, &issuer, &err), 0);
	assert_int_equal(auth_access_bearer(access, token, strlen(token), name, &principal, &err), -EACCES);
	auth_access_destroy(access);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)
	const struct CMUnitTest tests[] = {
		TEST(keys_are_found_by_their_files_names),
		TEST(one_key_needs_no_id),
		TEST(an_empty_folder_has_no_keys),
		TEST(a_short_rsa_key_is_refused),
		TEST(another_curve_is_refused),
		TEST(a_key_of_the_same_size_on_another_curve_is_refused),
		TEST(a_key_of_another_kind_is_refused),
		TEST(a_private_key_is_refused),
		TEST(what_is_no_key_is_refused),
		TEST(a_file_has_a_bound),
		TEST(what_is_no_file_is_refused_and_not_waited_for),
		TEST(the_longest_name_that_a_file_can_have_is_an_id),
		TEST(marks_and_line_ends_of_editors_do_not_matter),
		TEST(the_stamp_changes_with_the_files_of_keys),
		TEST(there_are_so_many_keys_and_no_more),
		TEST(a_folder_that_is_not_there_is_told),
		TEST(a_refusal_leaves_the_keys_that_were_there),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
