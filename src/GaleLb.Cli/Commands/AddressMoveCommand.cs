using System.CommandLine;
using System.Net;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl addresses move ADDRESS REPLICA</c>: asks for a move, and waits until that replica holds the address.</summary>
internal sealed class AddressMoveCommand(ApiCall call, IPAddress address, string replica, GalectlEnvironment environment)
{
    /// <summary>More than the default program_timeout, for which the move of a floating address can wait.</summary>
    private const string DefaultLimit = "1m";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    public static Command Create(GlobalOptions globals)
    {
        Argument<string> address = new("ADDRESS") { Description = "The service address, or any address of a floating section" };
        Argument<string> replica = new("REPLICA") { Description = MemberCommands.ReplicaHelp };
        Option<string?> within = new("--within")
        {
            Description = $"Fail if the replica does not hold the address after this time (default: {DefaultLimit})",
            HelpName = "DURATION",
        };
        Command command = new("move", "Move an address to another replica, and wait until that one holds it") { address, replica, within };
        WriteOptions write = new(globals.Environment);
        write.AddTo(command);
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            (string text, string target) = (parsed.GetRequiredValue(address), parsed.GetRequiredValue(replica));
            if (!AddressText.TryParse(text, out IPAddress? moved))
                throw new UsageException($"ADDRESS: \"{text}\" is not an IP address; expected a value like 203.0.113.10");
            TimeSpan limit = DurationArgument.Parse(within.Name, parsed.GetValue(within) ?? DefaultLimit, TimeSpan.MaxValue);
            ApiRequest request = ApiRequest.Of(
                HttpMethod.Put, $"addresses/{Uri.EscapeDataString(moved.ToString())}/holder", new HolderRequest(target),
                CliJson.Default.HolderRequest);
            int code = await write.SendAsync(call, parsed, request, cancellation);
            if (code == ExitCode.Fine && !write.IsDryRun(parsed))
                await new AddressMoveCommand(call, moved, target, globals.Environment).WaitAsync(limit, cancellation);
            return code;
        });
    }

    private async Task WaitAsync(TimeSpan limit, CancellationToken cancellation)
    {
        long started = environment.Time.GetTimestamp();
        await environment.Output.FlushAsync(cancellation);
        while (await FindDelayAsync(cancellation) is { } delay)
        {
            if (environment.Time.GetElapsedTime(started) >= limit)
                throw new ApiException($"gave up after {DurationText.Format(limit)}: {delay}");
            await environment.Delay(Interval, cancellation);
        }

        if (!call.IsJson)
            call.Output.WriteLine($"{replica} holds {address}", Tone.Good);
    }

    /// <summary>Returns why the replica does not hold the address yet; null if it does.</summary>
    /// <exception cref="ApiException">The move has ended in another way.</exception>
    private async Task<string?> FindDelayAsync(CancellationToken cancellation)
    {
        byte[] body;
        try
        {
            // A leader confirms this read, so it includes the request.
            body = await call.Api.GetAsync("addresses", cancellation);
        }
        catch (ApiException e) when (e.Problem is null)
        {
            // An election or a restart of the replica does not end the wait.
            return $"the holder of {address} is unknown: {e.Message}";
        }

        AddressDocument? found = ApiClient.Parse(body, CliJson.Default.AddressesDocument).Addresses
            .FirstOrDefault(one => one.Address == address.ToString());
        if (found is null)
            throw new ApiException($"{address} is no longer an address that moves between replicas");
        if (found.Holder is not { } id)
            return $"no replica holds {address}";
        string holder = found.HolderAddress ?? id;
        if (found.Next is not null)
            return $"{holder} still holds {address}, and hands it over later. To keep it there: galectl addresses move {address} {holder}";
        // The log names a holder before that one has its lease. If it stays silent, the leader chooses another.
        if (found.IsTaken == false)
            return $"{holder} is to hold {address}, but has not taken it; galectl health shows why";
        return ReplicaNames.IsNameOf((id, holder), replica)
            ? null
            : throw new ApiException($"{holder} holds {address}, because {replica} did not take it; galectl health shows why");
    }
}
