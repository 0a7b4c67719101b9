using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;
using GaleLb.Platform;
using GaleLb.State.Addresses;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl addresses</c>: shows the service addresses that move between replicas.</summary>
internal static class AddressesCommand
{
    private static readonly TimeSpan ConfirmationTimeMax = TimeSpan.FromSeconds(2);

    public static Command Create(GlobalOptions globals)
    {
        Option<bool> local = LocalRead.Option();
        Option<string?> program = new("--exec")
        {
            Description =
                "Run PROGRAM held ADDRESS EPOCH for each address that this machine's replica holds: until it succeeds, and again every "
                + "minute",
            HelpName = "PROGRAM",
        };
        Command command = globals.Handle(
            new Command("addresses", "Show moving addresses and the replicas that hold them") { local, program },
            (call, parsed, cancellation) => parsed.GetValue(program) is { } path
                ? ExecuteAsync(path, globals.Environment, call, cancellation)
                : call.ShowWithDetailsAsync(
                    $"addresses{LocalRead.Query(parsed.GetValue(local))}", CliJson.Default.AddressesDocument,
                    document => WriteAsync(document, call, cancellation), cancellation));
        command.Subcommands.Add(AddressMoveCommand.Create(globals));
        return command;
    }

    private static async Task ExecuteAsync(string path, GalectlEnvironment environment, ApiCall call, CancellationToken cancellation)
    {
        if (call.Api.Addresses.Count > 1)
        {
            throw new UsageException("--exec is about the replica of this machine; expected one --api, not several");
        }

        if (!File.Exists(path))
        {
            throw new UsageException($"--exec: there is no file {path}; expected the path of a program");
        }

        string? failure = null;
        AddressProgram program = new(path, environment.Time, Log);
        await new AddressCalls(ReadAsync, program.CallAsync, environment.Delay, Log).RunAsync(cancellation);

        async Task<IReadOnlyCollection<ReportedAddress>> ReadAsync(CancellationToken stop)
        {
            using TimeLimit limit = new(ConfirmationTimeMax, environment.Time, stop);
            string? before = failure;
            try
            {
                // Without consistency=local, a leader confirms the holders.
                AddressesDocument document = ApiClient.Parse(
                    await call.Api.GetAsync("addresses", limit.Token), CliJson.Default.AddressesDocument);
                failure = null;
                return [.. document.Addresses.Where(a => a is { IsHere: true, Epoch: not null })
                    .Select(a => new ReportedAddress(a.Address, a.Epoch!.Value))];
            }
            catch (ApiException error)
            {
                failure = error.Message;
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                failure = "no leader has confirmed the holders of addresses in time";
            }

            if (failure != before)
            {
                Log(failure);
            }

            return [];
        }

        void Log(string line)
        {
            // Called by several tasks.
            lock (call)
            {
                call.Error.WriteLines(line, indent: 2);
                call.Error.Flush();
            }
        }
    }

    private static void WriteChecks(AddressDocument[] sections, ApiCall call)
    {
        if (sections.Length == 0)
        {
            return;
        }

        TextTable table = new("FLOATING", "REPLICA", "CHECKS", "DETAIL");
        foreach (AddressDocument section in sections)
        {
            foreach (FloatingCheckDocument check in section.Checks ?? [])
            {
                string detail = new ReplicaMessages(call, []).Prepare(Quantity.OrDash(check.Detail), check.Mentions);
                table.Add(Quantity.OrDash(section.Floating), check.Replica, check.Result, detail);
            }
        }

        call.Output.WriteLine("");
        table.WriteFitted(call.Output);
    }

    private static async Task WriteBriefAsync(IReadOnlyList<AddressDocument> addresses, ApiCall call, CancellationToken cancellation)
    {
        ReplicaMessages replicas =
            await ReplicaMessages.ReadAsync(call, addresses.Select(a => a.Holder ?? a.Next ?? a.SourceOf), cancellation);
        TextTable table = new("ADDRESS", "HOLDER", "REASON", "LAST CLIENT", "SERVICES");
        foreach (AddressDocument address in addresses)
        {
            table.Add(
                address.Address, replicas.LabelOf(Quantity.OrDash(address.Holder)), Reason(address, replicas.LabelOf), LastClient(address),
                Purpose(address, replicas.LabelOf));
        }

        table.WriteFitted(call.Output);
    }

    private static void WriteInFull(IReadOnlyList<AddressDocument> addresses, TextOutput output)
    {
        TextTable table = new("ADDRESS", "HOLDER", "REPLICA", "REASON", "#EPOCH", "LAST CLIENT", "SERVICES");
        foreach (AddressDocument address in addresses)
        {
            table.Add(
                address.Address, Quantity.OrDash(address.Holder), Quantity.OrDash(address.HolderAddress), Reason(address, id => id),
                Quantity.Number(address.Epoch), LastClient(address), Purpose(address, id => id));
        }

        table.Write(output);
    }

    private static string Reason(AddressDocument address, Func<string, string> labelOf) => address switch
    {
        { Unserved: true, Holder: not null } => "unserved",
        { Next: { } next } => $"moving to {labelOf(next)}",
        _ => Quantity.OrDash(address.Reason),
    };

    private static string LastClient(AddressDocument address) =>
        address.LastClientAgoMs is { } ago ? $"{Quantity.Milliseconds(ago)} ago" : "-";

    private static string Purpose(AddressDocument address, Func<string, string> labelOf) => address switch
    {
        { SourceOf: { } home } => $"source of {labelOf(home)}",
        { Floating: { } name } => $"floating {name}",
        _ => string.Join(", ", address.Services),
    };

    private static async Task WriteAsync(AddressesDocument document, ApiCall call, CancellationToken cancellation)
    {
        if (document.Addresses.Count == 0)
        {
            call.Output.WriteLine("no service has an address of its own");
            return;
        }

        if (call.IsBrief)
            await WriteBriefAsync(document.Addresses, call, cancellation);
        else
            WriteInFull(document.Addresses, call.Output);
        WriteChecks([.. document.Addresses.Where(address => address.Checks is [_, ..]).DistinctBy(address => address.Floating)], call);
        if (document.FailoverTimeMs is { } time && time != FailoverTime.Default.Milliseconds)
        {
            call.Output.WriteLine($"failover_time in force: {DurationText.Format(TimeSpan.FromMilliseconds(time))}");
        }
    }
}
