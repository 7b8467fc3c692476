/* What is loaded from a folder, and what is refused there, with its sentence. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/tls/private.h"
#include "base/fileset/fileset.h"
#include "tests/base/tls/certificates.h"
#include "tests/log/fixture/folder.h"

static char folder[FOLDER_PATH_SIZE];

static int begin(void **state)
{
	folder_enter(folder);
	certificates_authority("ca", "prod");
	certificates_authority("other", "prod");
	certificates_issue("ca", TLS_MEMBER, "n1", "n1");
	certificates_issue("ca", TLS_MEMBER, "n2", "n2");
	certificates_issue("ca", TLS_CLIENT, "c1", "c1");
	certificates_issue("other", TLS_MEMBER, "n1", "stranger");
	return 0;
}

static int end(void **state)
{
	folder_leave(folder);
	return 0;
}

static void expect(const char *from, int code, const char *sentence)
{
	struct tls_context *context = NULL;
	struct clog_error err = {0};
	int rc = tls_context_load(&context, from, &err);
	if (rc != code || (sentence != NULL && strstr(err.text, sentence) == NULL))
		fail_msg("%s: %d: %s", from, rc, err.text);
	assert_null(context);
	assert_int_equal(ERR_peek_error(), 0);
}

/* A folder "t" that has n1's files, fresh. */
static void fresh(void)
{
	certificates_issue("ca", TLS_MEMBER, "n1", "t");
	chmod("t/key.pem", 0600);
}

static void who_one_is_is_in_the_certificate(void **state)
{
	struct tls_context *member = certificates_load("n1"), *client = certificates_load("c1");
	assert_int_equal(tls_context_identity(member)->kind, TLS_MEMBER);
	assert_string_equal(tls_context_identity(member)->cluster, "prod");
	assert_string_equal(tls_context_identity(member)->name, "n1");
	assert_int_equal(tls_context_identity(client)->kind, TLS_CLIENT);
	assert_string_equal(tls_context_identity(client)->name, "c1");
	tls_context_unref(member);
	tls_context_unref(client);
}

static void a_missing_file_is_named(void **state)
{
	static const char *const names[] = {"t/ca.pem", "t/cert.pem", "t/key.pem"};
	expect("nowhere", -ENOENT, "nowhere/ca.pem: No such file");
	for (size_t i = 0; i < 3; i++) {
		char sentence[64];
		fresh();
		assert_int_equal(unlink(names[i]), 0);
		snprintf(sentence, sizeof sentence, "%s: No such file", names[i]);
		expect("t", -ENOENT, sentence);
	}
	char path[5000];
	memset(path, 'x', sizeof path);
	path[sizeof path - 1] = '\0';
	expect(path, -ENAMETOOLONG, NULL);
}

static void what_is_no_file_or_too_big_or_without_end_is_refused(void **state)
{
	static char big[TLS_FILE_SIZE_MAX + 1];
	static const char *const names[] = {"t/ca.pem", "t/cert.pem", "t/key.pem"};
	for (size_t i = 0; i < 3; i++) {
		fresh();
		certificates_put(names[i], big, sizeof big);
		expect("t", -EFBIG, names[i]);
		assert_int_equal(unlink(names[i]), 0);
		assert_int_equal(mkfifo(names[i], 0600), 0);
		expect("t", -EBADMSG, "is not a regular file");
		assert_int_equal(unlink(names[i]), 0);
		assert_int_equal(symlink("/dev/zero", names[i]), 0);
		expect("t", -EBADMSG, "is not a regular file");
		assert_int_equal(unlink(names[i]), 0);
		assert_int_equal(mkdir(names[i], 0700), 0);
		expect("t", -EBADMSG, "is not a regular file");
		assert_int_equal(rmdir(names[i]), 0);
	}
}

static void what_is_no_pem_is_refused(void **state)
{
	fresh();
	certificates_put("t/ca.pem", "", 0);
	expect("t", -EBADMSG, "t/ca.pem contains no certificate in PEM");
	fresh();
	certificates_put("t/cert.pem", "a text\n", 7);
	expect("t", -EBADMSG, "t/cert.pem contains no certificate in PEM");
	fresh();
	certificates_put("t/key.pem", "a text\n", 7);
	expect("t", -EBADMSG, "t/key.pem contains no unencrypted private key in PEM");
	/* A key is no certificate, and not kept beside one, where others may read it. */
	fresh();
	certificates_append("t/cert.pem", "t/key.pem");
	expect("t", -EBADMSG, "t/cert.pem: the data after certificate 1");
}

static void a_damaged_certificate_after_a_sound_one_is_an_error(void **state)
{
	static const char *const names[] = {"ca.pem", "cert.pem"};
	for (size_t i = 0; i < 2; i++) {
		char path[32];
		size_t first, size;
		fresh();
		snprintf(path, sizeof path, "t/%s", names[i]);
		free(certificates_read(path, &first));
		certificates_append(path, "ca/ca.pem");
		tls_context_unref(certificates_load("t"));
		char *text = certificates_read(path, &size);
		/* Each line of the second is damaged, and it is cut anywhere. */
		for (size_t at = first; at < size; at += 13) {
			char was = text[at];
			text[at] = '!';
			certificates_put(path, text, size);
			if (was != '\n')
				expect("t", -EBADMSG, path);
			text[at] = was;
			certificates_put(path, text, at);
			if (at >= first + 5)
				expect("t", -EBADMSG, path);
		}
		free(text);
	}
}

static void a_key_that_others_can_read_is_refused(void **state)
{
	fresh();
	for (mode_t mode = 0001; mode < 0100; mode <<= 1) {
		if (mode == S_IRGRP)
			continue; /* below */
		chmod("t/key.pem", 0600 | mode);
		expect("t", -EACCES, "t/key.pem is accessible to other users; run chmod 600");
	}
}

/* As Kubernetes mounts a secret with fsGroup: root's, and readable for a group. */
static void only_roots_secrets_may_be_read_by_a_group(void **state)
{
	static const struct {
		mode_t mode;
		uid_t owner;
		int rc;
	} cases[] = {{0600, 1000, 0},       {0400, 0, 0},          {0440, 0, 0},          {0640, 0, 0},
	             {0640, 1000, -EACCES}, {0660, 0, -EACCES},    {0650, 0, -EACCES},    {0644, 0, -EACCES},
	             {0604, 0, -EACCES},    {0602, 1000, -EACCES}, {0440, 1000, -EACCES}, {0620, 0, -EACCES}};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		const struct stat found = {.st_mode = S_IFREG | cases[i].mode, .st_uid = cases[i].owner};
		assert_int_equal(tls_secret_check(&found, "key", NULL), cases[i].rc);
	}
}

/* Moves the folder's files to the names that Kubernetes and cert-manager have for them. */
static void name_as_secrets(void)
{
	assert_int_equal(rename("t/ca.pem", "t/ca.crt") | rename("t/cert.pem", "t/tls.crt") |
	                         rename("t/key.pem", "t/tls.key"),
	                 0);
}

static void the_names_of_secrets_are_known_and_come_second(void **state)
{
	fresh();
	name_as_secrets();
	const uint64_t before = fileset_stamp("t", TLS_FILES);
	struct tls_context *context = certificates_load("t");
	assert_string_equal(tls_context_identity(context)->name, "n1");
	assert_string_equal(tls_context_expiry(context)->file, "t/tls.crt");
	tls_context_unref(context);
	assert_true(tls_folder_certified("t"));
	certificates_put("t/tls.key", "x", 1);
	assert_true(fileset_stamp("t", TLS_FILES) != before);
	expect("t", -EBADMSG, "t/tls.key contains no unencrypted private key in PEM");
	/* With both there, clog's own count. */
	certificates_issue("ca", TLS_MEMBER, "n2", "t");
	context = certificates_load("t");
	assert_string_equal(tls_context_identity(context)->name, "n2");
	tls_context_unref(context);
	assert_int_equal(unlink("t/cert.pem"), 0);
	expect("t", -EACCES, "t/key.pem does not match the certificate in tls.crt");
	assert_int_equal(unlink("t/tls.crt") | unlink("t/tls.key") | unlink("t/ca.crt"), 0);
	assert_false(tls_folder_certified("t"));
}

/* Puts the text of a file between a mark and line ends of another system. */
static void save_as(const char *path, const char *mark, const char *end)
{
	size_t size, out = strlen(mark);
	char *text = certificates_read(path, &size), *saved = calloc(2, size + out);
	memcpy(saved, mark, out);
	for (size_t i = 0; i < size; i++) {
		if (text[i] != '\n') {
			saved[out++] = text[i];
			continue;
		}
		memcpy(saved + out, end, strlen(end));
		out += strlen(end);
	}
	certificates_put(path, saved, out);
	free(text);
	free(saved);
}

static void marks_and_line_ends_of_editors_do_not_matter(void **state)
{
	static const char *const names[] = {"t/ca.pem", "t/cert.pem", "t/key.pem"};
	for (size_t i = 0; i < 3; i++) {
		fresh();
		save_as(names[i], "\xef\xbb\xbf", "\r\n");
		tls_context_unref(certificates_load("t"));
		fresh();
		save_as(names[i], "", "\r");
		tls_context_unref(certificates_load("t"));
		fresh();
		save_as(names[i], "\xff\xfe", "\n");
		expect("t", -EINVAL, "the text is in UTF-16; save it as UTF-8");
	}
}

static void what_ends_first_is_told(void **state)
{
	const int64_t now_s = time(NULL), day_s = 86400;
	struct tls_context *context = certificates_load("n1"); /* of 5 days, by an authority of 10 */
	const struct tls_expiry *expiry = tls_context_expiry(context);
	assert_string_equal(expiry->file, "n1/cert.pem");
	assert_in_range(expiry->end_s, now_s + 5 * day_s - 600, now_s + 5 * day_s);
	assert_in_range(expiry->begin_s, now_s - 3600 - 600, now_s - 3600);
	tls_context_unref(context);
	/* One that ends with its authority cannot be renewed without another authority. */
	const struct tls_issue issue = {.kind = TLS_CLIENT, .name = "c1", .days = 20};
	assert_int_equal(tls_issue("ca", &issue, "t", NULL), 0);
	context = certificates_load("t");
	expiry = tls_context_expiry(context);
	assert_string_equal(expiry->file, "t/ca.pem");
	assert_in_range(expiry->end_s, now_s + 10 * day_s - 600, now_s + 10 * day_s);
	tls_context_unref(context);
	/* An authority that is trusted besides does not matter. */
	fresh();
	const struct odd hour = {.uris = {"clog://prod/client/c2"}, .authority = "ca"};
	certificates_odd(&hour, "short");
	certificates_append("t/ca.pem", "short/cert.pem");
	context = certificates_load("t");
	assert_string_equal(tls_context_expiry(context)->file, "t/cert.pem");
	tls_context_unref(context);
	assert_int_equal(certificates_load_authority(&context, "ca", NULL), 0);
	assert_string_equal(tls_context_expiry(context)->file, "ca/ca.pem");
	tls_context_unref(context);
}

static void a_key_with_a_password_is_refused_and_nobody_is_asked(void **state)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	fresh();
	FILE *file = fopen("t/key.pem", "w");
	assert_non_null(file);
	assert_int_equal(PEM_write_PKCS8PrivateKey(file, key, EVP_aes_128_cbc(), "pass", 4, NULL, NULL), 1);
	fclose(file);
	EVP_PKEY_free(key);
	expect("t", -EBADMSG, "t/key.pem contains no unencrypted private key in PEM format");
}

static void the_key_of_another_is_refused(void **state)
{
	size_t size;
	fresh();
	char *text = certificates_read("n2/key.pem", &size);
	certificates_put("t/key.pem", text, size);
	free(text);
	expect("t", -EACCES, "t/key.pem does not match the certificate in cert.pem");
}

static void a_certificate_by_another_authority_is_refused(void **state)
{
	size_t size;
	fresh();
	char *text = certificates_read("other/ca.pem", &size);
	certificates_put("t/ca.pem", text, size);
	free(text);
	expect("t", -EACCES, "t/cert.pem: ");
	/* While an authority is replaced, both are trusted. */
	certificates_append("t/ca.pem", "ca/ca.pem");
	tls_context_unref(certificates_load("t"));
}

static void odd_certificates_are_refused(void **state)
{
#define BOTH "serverAuth,clientAuth"
	static const struct {
		struct odd odd;
		const char *sentence; /* NULL: none is refused */
	} cases[] = {
		{{.uris = {"clog://prod/member/n1"}, .purposes = BOTH}, NULL},
		{{.uris = {"clog://prod/member/n1"}}, NULL},
		{{.uris = {"clog://prod/member/n1", "https://n1"}, .purposes = BOTH}, NULL},
		{{.uris = {"clog://prod/client/c1"}, .purposes = "clientAuth"}, NULL},
		{{.uris = {"clog://prod/member/n1"}, .purposes = BOTH, .from_s = -7200, .to_s = -3600}, "has expired"},
		{{.uris = {"clog://prod/member/n1"}, .purposes = BOTH, .from_s = 3600, .to_s = 7200}, "not yet valid"},
		{{.purposes = BOTH}, "needs exactly one subjectAltName such as URI:clog://CLUSTER/member/NAME"},
		{{.uris = {"https://n1"}, .purposes = BOTH}, "is not a clog certificate"},
		{{.uris = {"clog://prod/member/n1", "clog://prod/member/n2"}, .purposes = BOTH},
	         "exactly one subjectAltName"},
		{{.uris = {"clog://prod/member/n1", "clog://prod"}, .purposes = BOTH}, "exactly one subjectAltName"},
		{{.uris = {"clog://prod/member/n1"}, .purposes = "clientAuth"}, "serverAuth and clientAuth"},
		{{.uris = {"clog://prod/member/n1"}, .purposes = "serverAuth"}, "serverAuth and clientAuth"},
		{{.uris = {"clog://prod/client/c1"}, .purposes = "serverAuth"}, "clientAuth"},
		{{.uris = {"clog://prod/member/n1"}, .purposes = "emailProtection"}, "extended key usage"},
	};
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct odd odd = cases[i].odd;
		odd.authority = "ca";
		certificates_odd(&odd, "odd");
		if (cases[i].sentence == NULL)
			tls_context_unref(certificates_load("odd"));
		else
			expect("odd", -EACCES, cases[i].sentence);
	}
}

static void the_stamp_changes_with_each_file(void **state)
{
	static const char *const names[] = {"t/ca.pem", "t/cert.pem", "t/key.pem"};
	fresh();
	uint64_t before = fileset_stamp("t", TLS_FILES);
	assert_int_equal(fileset_stamp("t", TLS_FILES), before);
	for (size_t i = 0; i < 3; i++) {
		size_t size;
		char *text = certificates_read(names[i], &size);
		certificates_put("fresh", text, size);
		free(text);
		assert_int_equal(rename("fresh", names[i]), 0);
		uint64_t after = fileset_stamp("t", TLS_FILES);
		assert_true(after != before);
		before = after;
		assert_int_equal(unlink(names[i]), 0);
		after = fileset_stamp("t", TLS_FILES);
		assert_true(after != before);
		before = after;
	}
	assert_int_equal(fileset_stamp("nowhere", TLS_FILES), before);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(who_one_is_is_in_the_certificate),
		cmocka_unit_test(a_missing_file_is_named),
		cmocka_unit_test(what_is_no_file_or_too_big_or_without_end_is_refused),
		cmocka_unit_test(what_is_no_pem_is_refused),
		cmocka_unit_test(a_damaged_certificate_after_a_sound_one_is_an_error),
		cmocka_unit_test(a_key_that_others_can_read_is_refused),
		cmocka_unit_test(only_roots_secrets_may_be_read_by_a_group),
		cmocka_unit_test(the_names_of_secrets_are_known_and_come_second),
		cmocka_unit_test(marks_and_line_ends_of_editors_do_not_matter),
		cmocka_unit_test(what_ends_first_is_told),
		cmocka_unit_test(a_key_with_a_password_is_refused_and_nobody_is_asked),
		cmocka_unit_test(the_key_of_another_is_refused),
		cmocka_unit_test(a_certificate_by_another_authority_is_refused),
		cmocka_unit_test(odd_certificates_are_refused),
		cmocka_unit_test(the_stamp_changes_with_each_file),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
