# config-man.awk -v program=NAME -v file=PATH docs/reference/configuration.md : the manual page NAME.toml(5), in mdoc.
# A test compares that reference with the declarations of the keys.

function roff(text) { # inline Markdown to roff: no markup but the words
	gsub(/`/, "", text)
	gsub(/\*\*/, "", text)
	gsub(/\\/, "\\e", text)
	gsub(/-/, "\\-", text)
	gsub(/[.] /, ".\n", text)
	if (text ~ /^[.']/) text = "\\&" text
	return text
}

function quoted(text) { # as one argument of a macro
	gsub(/"/, "\\(dq", text)
	return "\"" text "\""
}

BEGIN {
	FS = " \\| "
	print ".Dd $Mdocdate$"
	print ".Dt " toupper(program) ".TOML 5\n.Os"
	print ".Sh NAME\n.Nm " program ".toml\n.Nd configuration of " program
	print ".Sh DESCRIPTION\n.Xr " program " 8\nreads one file of TOML 1.0 or 1.1,\n.Pa " file "\nfor the packaged service."
	print "An unknown key is an error that names the nearest known one."
	print ".Ql " program " --config FILE --check-config\nchecks a file and reports every error with its line."
	if (program != "gale-kube") common()
}

function common() { # gale-kube has no durations and no shared keys
	print ".Pp\nA duration has numbers with the units d, h, m, s and ms, the largest first: \\(dq500ms\\(dq, \\(dq1.5s\\(dq, \\(dq1m30s\\(dq, \\(dq24h\\(dq."
	print ".Pp\nA changed key takes effect when the process restarts, unless its section calls it shared."
	print "A shared key has one value for the whole cluster, which galectl apply, a reload or a command changes at once."
}

/^## / { mine = ($0 == "## " program); next }
!mine { next }

/^### / {
	if (keys) print ".El"
	keys = 0
	section = $0
	gsub(/^### |`/, "", section)
	print ".Sh " quoted(roff(section))
	next
}

/^\| `/ {
	sub(/^\| /, "")
	sub(/ \|$/, "")
	if (!keys) print ".Bl -tag -width 4n"
	keys = 1
	key = $1
	gsub(/`/, "", key)
	print ".It Ic " key
	print roff($NF)
	print ".Pp\nExpected: " roff($2) "."
	print ($3 ~ /required/ ? "It is required." : "Default: " roff($3) ".")
	next
}

/^\|/ || /^$/ { next }

{ print (section ? "" : ".Pp\n") roff($0) }

END {
	if (keys) print ".El"
	print ".Sh SEE ALSO\n.Xr " program " 8"
}
