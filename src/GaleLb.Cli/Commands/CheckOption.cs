using System.Globalization;
using System.Text;
using GaleLb.Api;
using GaleLb.Configuration.Toml;

namespace GaleLb.Cli.Commands;

/// <summary>Reads the fields of <c>--check KEY=VALUE</c>. gale-lb checks their values.</summary>
internal static class CheckOption
{
    private static readonly CheckFields Empty = new();

    /// <returns>Null if no field is given, which leaves the check as it is.</returns>
    public static CheckFields? Read(string[] fields, CheckFields? present)
    {
        if (fields.Length == 0)
        {
            return null;
        }

        // The type first, since another one resets its fields.
        return fields is ["none"]
            ? Empty
            : fields.OrderByDescending(field => field.StartsWith("type=", StringComparison.Ordinal)).Aggregate(present ?? Empty, Set);
    }

    private static CheckFields Set(CheckFields check, string field)
    {
        string[] parts = field.Split('=', 2);
        string value = parts.Length == 2
            ? parts[1]
            : throw new UsageException($"--check: \"{field}\" is not a field; expected KEY=VALUE, or none");
        return parts[0] switch
        {
            // Other fields belong to the former type.
            "type" when value != check.Type => new CheckFields(
                value, check.Port, Interval: check.Interval, Timeout: check.Timeout, Rise: check.Rise, Fall: check.Fall),
            "type" => check,
            "port" => check with { Port = Number(field, value) },
            "path" => check with { Path = value },
            "host" => check with { Host = value },
            "verify" => check with
            {
                Verify = bool.TryParse(value, out bool verify)
                    ? verify
                    : throw new UsageException($"--check: {field}; expected true or false"),
            },
            "status" => check with { Status = value },
            "drain_status" => check with { DrainStatus = Number(field, value) },
            "send" => check with { Send = value },
            "expect" => check with { Expect = value },
            "steps" => check with { Steps = value.Length == 0 ? null : Steps(value) },
            "method" => check with { Method = Given(value) },
            "headers" => check with { Headers = value.Length == 0 ? null : Headers(value) },
            "query" => check with { Query = Given(value) },
            "query_type" => check with { QueryType = Given(value) },
            "user" => check with { User = Given(value) },
            "password_file" => check with { PasswordFile = Given(value) },
            "ca_file" => check with { CaFile = Given(value) },
            "cert_file" => check with { CertFile = Given(value) },
            "key_file" => check with { KeyFile = Given(value) },
            "interval" => check with { Interval = value },
            "timeout" => check with { Timeout = value },
            "rise" => check with { Rise = Number(field, value) },
            "fall" => check with { Fall = Number(field, value) },
            _ => throw new UsageException(
                $"--check: there is no field {parts[0]}; expected one of type, port, path, host, verify, status, drain_status, send, "
                + "expect, steps, method, headers, query, query_type, user, password_file, ca_file, cert_file, key_file, interval, "
                + "timeout, rise, fall"),
        };
    }

    private static string? Given(string value) => value.Length > 0 ? value : null;

    private static CheckStepFields[] Steps(string value)
    {
        const string expected =
            "--check: steps; expected a list as in lb.toml, such as [{ send = \"PING\\r\\n\" }, { expect = \"+PONG\" }]";
        return Parse(value) is TomlArray steps ? [.. steps.Items.Select(Step)] : throw new UsageException(expected);

        static CheckStepFields Step(TomlValue step) => (step as TomlTable)?.Entries switch
        {
            [{ Key: "send", Value: TomlString text }] => new(Send: text.Value),
            [{ Key: "expect", Value: TomlString text }] => new(Expect: text.Value),
            [{ Key: "send_hex", Value: TomlString text }] => new(SendHex: text.Value),
            [{ Key: "expect_hex", Value: TomlString text }] => new(ExpectHex: text.Value),
            _ => throw new UsageException($"{expected}, with one of send, expect, send_hex and expect_hex in each step"),
        };
    }

    private static Dictionary<string, string> Headers(string value) =>
        Parse(value) is TomlTable table && table.Entries.All(entry => entry.Value is TomlString)
            ? table.Entries.ToDictionary(entry => entry.Key, entry => ((TomlString)entry.Value).Value, StringComparer.Ordinal)
            : throw new UsageException("--check: headers; expected a table as in lb.toml, such as { X-Check = \"deep\" }");

    /// <returns>Null if the text is not one value of TOML.</returns>
    private static TomlValue? Parse(string value)
    {
        try
        {
            return TomlReader.Read(Encoding.UTF8.GetBytes($"value = {value}")).Entries is [var only] ? only.Value : null;
        }
        catch (TomlException)
        {
            return null;
        }
    }

    private static int Number(string field, string value) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : throw new UsageException($"--check: {field}; expected a number");
}
