using System.CommandLine;
using System.Net;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;
using GaleLb.Configuration.Writing;

namespace GaleLb.Cli.Setup;

/// <summary><c>galectl join</c>: makes this machine a further replica, a witness, or the successor of a dead replica.</summary>
/// <remarks>Everything that can be checked is checked before the token is spent.</remarks>
internal sealed class JoinCommand(GalectlEnvironment environment)
{
    public const int UsualApiPort = 5555;

    private const string NewToken = " The token is spent; on a member, galectl invite makes a new one.";

    private readonly AddressChoice _choice = new(environment);
    private readonly Argument<string> _member = new("MEMBER") { Description = "IP of a running replica; IP:PORT for another api_port" };
    private readonly Argument<string> _token = new("TOKEN") { Description = "From galectl init or invite; - is the standard input" };
    private readonly Option<string?> _source = AddressChoice.SourceOption();
    private readonly Option<bool> _witness = new("--witness") { Description = "Only vote, and forward no packets" };

    private readonly Option<string?> _replace = new("--replace")
    {
        Description = "Take the place and the source address of this dead member. One with this machine's IP is always replaced",
        HelpName = "REPLICA",
    };

    private readonly Option<string?> _public = new("--public-interface")
    {
        Description = "Interface to clients (default: the one that leads to MEMBER)",
        HelpName = "NAME",
    };

    public Command Create(GlobalOptions globals) => SetupSteps.Handle(
        globals,
        new Command("join", "Make this machine a further replica, or the successor of a dead one, and start it")
        {
            _member, _token, _source, _witness, _replace, _public,
        },
        RunAsync);

    private async Task RunAsync(TextOutput output, ParseResult parsed, CancellationToken cancellation)
    {
        IPAddress? source = AddressChoice.Parse(_source.Name, parsed.GetValue(_source));
        bool isWitness = parsed.GetValue(_witness);
        if (isWitness && (source is not null || parsed.GetValue(_public) is not null))
            throw new UsageException($"--witness forwards no packets; expected neither {_source.Name} nor {_public.Name}");
        using InvitingMember member = await InvitingMember.OpenAsync(
            environment, parsed.GetRequiredValue(_member), parsed.GetRequiredValue(_token), cancellation);
        Installation.RequireFreeMachine(environment.Machine);
        InterfaceIp own = FindOwnAddress(member.Ip);

        JoinRequest request = new($"{own.Address}", source?.ToString(), parsed.GetValue(_replace));
        JoinDocument plan = await member.PlanAsync(request, cancellation);
        IPAddress? former = plan.FormerSourceAddress is null ? null : IPAddress.Parse(plan.FormerSourceAddress);
        if (!isWitness)
            source ??= former ?? await _choice.AskForSourceAsync($". To succeed a dead member, use {_replace.Name} instead", cancellation);
        if (source is not null && _choice.FindSubnetOf(_source.Name, source).Interface != own.Interface)
            throw new UsageException($"{_source.Name}: {source} is on another interface; expected an address beside {own}");
        string clients = isWitness ? own.Interface : FindPublicInterface(parsed.GetValue(_public), plan, own);
        Installation installation =
            new(environment.Machine, new MachineFile(own.Interface, clients, IPEndPoint.Parse(plan.Address), source, plan.Settings));
        await installation.CheckAsync(member.KeyId, cancellation);
        // Another replica answers for the address of the dead one.
        if (source is not null && !source.Equals(former))
            await _choice.RequireUnusedAsync(_source.Name, source, own.Interface, cancellation);

        JoinDocument joined = await member.SpendAsync(request with { SourceAddress = source?.ToString() }, cancellation);
        using ApiClient local = SetupSteps.LocalClient(environment, installation);
        JoinProgress progress = new(environment, local, joined);
        List<string> kept = await SetupSteps.AttemptAsync(installation, NewToken, async () =>
        {
            List<string> differing = await installation.StartAsync(joined.Key!, joined.Secrets, createsCluster: false, cancellation);
            await progress.AwaitContactAsync(cancellation);
            return differing;
        });
        foreach (string name in kept)
            await environment.Error.WriteLineAsync($"warning: this machine keeps its own secret {name}, which differs from the member's");
        foreach (string line in await progress.AwaitVoteAsync(isWitness, cancellation))
            output.WriteLine(line);
    }

    private InterfaceIp FindOwnAddress(IPAddress member)
    {
        IPAddress? towards = environment.Machine.FindAddressTowards(member);
        if (member.Equals(towards))
            throw new UsageException($"MEMBER: {member} is this machine; expected the address of a running replica");
        return environment.Machine.ReadAddresses().FirstOrDefault(own => own.Address.Equals(towards))
            ?? throw new SetupException($"this machine has no route to {member}; give it an address in the network of the replicas");
    }

    private string FindPublicInterface(string? named, JoinDocument plan, InterfaceIp own)
    {
        string[] known = [.. environment.Machine.ReadAddresses().Select(address => address.Interface).Distinct()];
        if (named is null && !plan.SeparatePublicInterface)
            return own.Interface;
        string fault = named is null ? "is missing, and the member has its clients on a second interface" : $"{named} has no address";
        return known.Contains(named) ? named! : throw new UsageException($"{_public.Name} {fault}; expected {string.Join(" or ", known)}");
    }
}
