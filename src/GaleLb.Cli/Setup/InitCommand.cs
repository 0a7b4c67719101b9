using System.CommandLine;
using System.Net;
using GaleLb.Cli.Api;
using GaleLb.Cli.Commands;
using GaleLb.Cli.Output;
using GaleLb.Configuration.Writing;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Setup;

/// <summary><c>galectl init</c>: makes this machine the first replica of a new cluster.</summary>
internal sealed class InitCommand(GalectlEnvironment environment)
{
    private const int UsualReplicaPort = 9090, FurtherMachines = 2;

    private readonly AddressChoice _choice = new(environment);
    private readonly Option<string?> _source = AddressChoice.SourceOption();

    private readonly Option<string?> _address = new("--address")
    {
        Description = "An unused address for services; its subnet selects the public interface (default: that of the source address)",
        HelpName = "IP",
    };

    private readonly Option<string?> _key = new("--cluster-key")
    {
        Description = "Use this key in place of a new one, in order to restore a backup",
        HelpName = "FILE",
    };

    private readonly Option<string?> _failoverTime = new("--failover-time")
    {
        Description = "failover_time of all replicas; raise it on machines that stall",
        HelpName = "DURATION",
    };

    private readonly Option<ushort?> _replicaPort = Port("--replica-port", "other replicas (default: 9090)");
    private readonly Option<ushort?> _nodePort = Port("--node-port", "gale-node (default: 7070)");
    private readonly Option<ushort?> _apiPort = Port("--api-port", "REST API (default: 5555)");

    public Command Create(GlobalOptions globals) => SetupSteps.Handle(
        globals,
        new Command("init", "Make this machine the first replica of a new cluster, and start it")
        {
            _address, _source, _key, _failoverTime, _replicaPort, _nodePort, _apiPort,
        },
        RunAsync);

    private static Option<ushort?> Port(string name, string use) =>
        new(name) { Description = $"Port of all replicas for {use}", HelpName = "PORT" };

    private async Task RunAsync(TextOutput output, ParseResult parsed, CancellationToken cancellation)
    {
        IPAddress? service = AddressChoice.Parse(_address.Name, parsed.GetValue(_address));
        IPAddress? given = AddressChoice.Parse(_source.Name, parsed.GetValue(_source));
        Dictionary<string, string> common = ReadCommonKeys(parsed);
        Installation.RequireFreeMachine(environment.Machine);
        ClusterKey? former = parsed.GetValue(_key) is { } path ? ClusterKey.Read(path) : null;
        InterfaceIp? clients = service is null ? null : _choice.FindSubnetOf(_address.Name, service);
        IPAddress source = given ?? await _choice.AskForSourceAsync(alternative: "", cancellation);
        if (source.Equals(service))
            throw new UsageException($"{_source.Name}: {source} is also {_address.Name}; expected two unused addresses");
        InterfaceIp own = _choice.FindSubnetOf(_source.Name, source);
        IPEndPoint replica = new(own.Address, parsed.GetValue(_replicaPort) ?? UsualReplicaPort);
        Installation installation = new(environment.Machine, new(own.Interface, (clients ?? own).Interface, replica, source, common));
        await installation.CheckAsync(former?.Id, cancellation);
        await _choice.RequireUnusedAsync(_source.Name, source, own.Interface, cancellation);
        if (service is not null)
            await _choice.RequireUnusedAsync(_address.Name, service, clients!.Interface, cancellation);

        ClusterKey key = former ?? new(ClusterKey.Create() + "\n");
        List<string> tokens = await SetupSteps.AttemptAsync(installation, advice: "", () => StartAsync(installation, key, cancellation));
        string member = InviteCommand.NameOf(new(own.Address, installation.Options.PrivateInterface.ApiPort));
        output.WriteLine($"{own.Address} is the first replica of a new cluster, on {own.Interface}.");
        output.WriteLine($"Keep a copy of {MachineFile.KeyPath} in a safe place; a restore needs it.");
        output.WriteLine();
        output.WriteLine("To survive the loss of a machine, run one of these lines on each of two further machines within an hour.");
        output.WriteLine($"Each line works once, and brings the key. It asks for an unused address, unless you add {_source.Name} IP.");
        foreach (string token in tokens)
        {
            output.WriteLine();
            output.WriteLine($"galectl join {member} {token}");
        }

        output.WriteLine();
        output.WriteLine($"Then define services{(service is null ? "" : $" at {service}")} on any replica: galectl apply FILE");
    }

    private Dictionary<string, string> ReadCommonKeys(ParseResult parsed)
    {
        Dictionary<string, string> keys = new(StringComparer.Ordinal) { ["public_interface.failover"] = TomlLine.Text("arp") };
        if (DurationArgument.Check(_failoverTime.Name, parsed.GetValue(_failoverTime)) is { } time)
            keys["load_balancer_quorum.failover_time"] = TomlLine.Text(time);
        (Option<ushort?>, string)[] ports = [(_replicaPort, "load_balancer_port"), (_nodePort, "node_port"), (_apiPort, "api_port")];
        foreach ((Option<ushort?> option, string name) in ports)
        {
            if (parsed.GetValue(option) is { } port)
                keys[$"private_interface.{name}"] = $"{port}";
        }

        return keys;
    }

    /// <summary>Returns the tokens for further machines. The cluster takes them once it is complete.</summary>
    private async Task<List<string>> StartAsync(Installation installation, ClusterKey key, CancellationToken cancellation)
    {
        await installation.StartAsync(key.Export(), secrets: new Dictionary<string, string>(), createsCluster: true, cancellation);
        using ApiClient api = SetupSteps.LocalClient(environment, installation);
        List<string> tokens = [];
        return await SetupSteps.WaitAsync(environment, CreateTokensAsync, cancellation) is { } obstacle
            ? throw new SetupException($"the replica has created no cluster, and {ReplicaAdvice.Here.Log} says why ({obstacle})")
            : tokens;

        async Task<string?> CreateTokensAsync()
        {
            while (tokens.Count < FurtherMachines)
                tokens.Add(await InviteCommand.CreateTokenAsync(api, key, InviteCommand.UsualValidity, awaitsLeader: false, cancellation));
            return null;
        }
    }
}
