namespace GaleLb.Configuration.Tests.Toml;

/// <summary>Valid documents that together have every kind of token and table. Tests cut and mutate them.</summary>
internal static class TomlSamples
{
    public static readonly IReadOnlyList<string> All =
    [
        """
        # Tables are opened by headers, by dotted keys and by the headers of their children.
        site.name = "north"
        site.racks.count = 12
        [pool.web.limits]
        connections = 4_000
        [pool]
        default = "web"
        [ pool . "mail relay" ]
        check.send = "NOOP\r\n"
        [[pool.web.nodes]]
        ip = "10.0.0.21"
        [pool.web.nodes.labels]
        'zone.name' = 'b'
        [[pool.web.nodes]]
        [[pool.web.nodes.ports]]
        number = 8443
        """,
        """""
        # Strings can span lines, and can contain text that looks like a header or a comment.
        request = """
        GET /health HTTP/1.0\r
        [no header] = # and no comment, on a line that is longer than the longest token
        Host: \
            app.test, "quoted" and ""quoted twice""\t\u00FC\U0001F30D\x7E\e""""
        pattern = '''
        ^\d+ isn't = = an error here, and this line is longer than the longest token too
        \'''
        "Größe \"groß\"" = "a value with spaces, [brackets], {braces} and = signs that goes on for a while 🌍"
        path = 'D:\nodes\up'
        """"",
        """
        # Arrays and inline tables stay open over many lines, with comments between their items.
        weights = [ 0x1F, 0o640, 0b1010, -17, +2_500, # integers
          0.125, -4e-3, inf, -inf, nan,
          [true, false], [], [[ "deep" ]],
        ]
        windows = [2031-08-19, 2031-08-19 14:05:09.250, 2031-08-19T14:05:09+05:30, 2031-08-19T14:05Z, 14:05, 23:59:58]
        replicas = [
          { ip = "10.0.0.1", port = 9090, tls.verify = true },
          {
            ip = "fd00::2", # over several lines
            labels = { role = "witness", racks = [3, 4] },
          },
        ]
        """,
    ];
}
