using System.Text;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>
/// Gives the scheduler <c>first</c> to services whose check finds the one writer of a database. GaleLB keeps a server that is too full to
/// answer its check. Only with that scheduler does a promoted standby replace it.
/// </summary>
internal static class WriterChecks
{
    private const ushort PatroniPort = 8008;

    /// <summary>The pages of Patroni that only its leader answers with 200. Scripts for other databases use these names too.</summary>
    private static readonly string[] Paths = ["/primary", "/master", "/leader", "/read-write", "/standby-leader", "/standby_leader"];

    /// <summary>Parts of the answers of Redis, Patroni and MongoDB, without spaces and quotes. BSON has the byte 1 for true.</summary>
    private static readonly string[] Answers = ["role:master", "role:primary", "ismaster\0\u0001", "isWritablePrimary\0\u0001"];

    public static void ChooseFirst(ImportedSetup setup)
    {
        for (int i = 0; i < setup.Services.Count; i++)
        {
            ImportedService service = setup.Services[i];
            if (!HasChoice(service) || !FindsWriter(service))
                continue;
            setup.Note(service.At, "the check finds the writer, so scheduler = \"first\" gives all clients to one server, and ends their "
                + "connections when it fails; if several servers write at once, choose another scheduler");
            setup.Services[i] = service with
            {
                Definition = service.Definition with
                {
                    Scheduler = Scheduler.First,
                    Hash = HashPolicy.FiveTuple,
                    BackupUse = BackupUse.All,
                    FlowGraceMs = 0,
                },
            };
        }
    }

    /// <summary>Whether only a writer gives an answer with this text.</summary>
    public static bool IsAnswerOfWriter(string expected)
    {
        string bare = string.Concat(expected.Where(c => c is not (' ' or '"')));
        // "role:master-eligible" is another role.
        return Answers.Any(answer => bare.Split(answer) is [_, not ['-' or '_', ..], ..]);
    }

    /// <summary>The same for a regular expression. Each alternative must name the writer, and nothing may be negated.</summary>
    public static bool IsPatternOfWriter(string pattern) =>
        !pattern.Contains("(?!", StringComparison.Ordinal) && pattern.Split('|').All(IsAnswerOfWriter);

    private static bool HasChoice(ImportedService service) =>
        service.Definition is { Protocol: Protocol.Tcp, Scheduler: not Scheduler.First } && !service.HasOneAddress;

    /// <summary>The service gets the check of its first ordinary server.</summary>
    private static bool FindsWriter(ImportedService service)
    {
        ImportedServer? model = service.Servers.Where(server => server.Check is not null).MinBy(server => server.IsBackup);
        if (model?.Check is not { } check)
            return service.HasLostWriterCheck;
        if (check.IsHttp)
            return IsAnswerOfWriter(check.Expect) || IsPageOfWriter(check, service.PortOf(model));
        CheckStep[] steps = [new(CheckStepKind.Send, check.Send), new(CheckStepKind.Expect, check.Expect), .. check.Steps];
        string[] expected = [.. steps.Where(step => !step.Sends).Select(TextOf)];
        bool asksRedis = steps.Any(step => step.Sends && step.Text.Split().Contains("ROLE", StringComparer.OrdinalIgnoreCase));
        return expected.Any(IsAnswerOfWriter) || (asksRedis && expected.Any(text => text.Split().Contains("master")));
    }

    private static bool IsPageOfWriter(ServiceCheck check, ushort serverPort)
    {
        string path = check.Path.Split('?')[0].TrimEnd('/');
        // Patroni's own example asks for "/". Other servers use its port too, so clients must go to PostgreSQL or PgBouncer.
        bool isRootOfPatroni = (path, check.Port, serverPort) is ("", PatroniPort, 5432 or 5433 or 6432);
        // A check that demands 503 there finds the standbys.
        return check is { StatusFirst: <= 200, StatusLast: < 503 } && (isRootOfPatroni || Paths.Contains(path));
    }

    private static string TextOf(CheckStep step)
    {
        if (!step.IsHex)
            return step.Text;
        // Wrong digits leave zeros here. They are reported with the other faults of the check.
        byte[] bytes = new byte[step.Text.Length / 2];
        Convert.FromHexString(step.Text, bytes, out _, out _);
        return Encoding.Latin1.GetString(bytes);
    }
}
