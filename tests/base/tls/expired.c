/* Makes a member's certificate that expired an hour ago, or that expires in so many seconds, for tests:
 * expired AUTHORITY CLUSTER NAME FOLDER [SECONDS]. */
#include "tests/base/tls/certificates.h"

#include <stdio.h>
#include <stdlib.h>

#define HOUR_S 3600

int main(int argc, char *argv[])
{
	char uri[200];
	if (argc != 5 && argc != 6)
		return 2;
	const struct odd odd = {.uris = {uri},
	                        .purposes = "serverAuth,clientAuth",
	                        .from_s = -2 * HOUR_S,
	                        .to_s = argc == 6 ? strtol(argv[5], NULL, 10) : -HOUR_S,
	                        .authority = argv[1]};
	snprintf(uri, sizeof uri, "clog://%s/member/%s", argv[2], argv[3]);
	certificates_odd(&odd, argv[4]);
	return 0;
}
