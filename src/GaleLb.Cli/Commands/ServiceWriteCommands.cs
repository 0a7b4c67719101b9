using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl services add|set|remove</c>: changes services at run time.</summary>
internal sealed class ServiceWriteCommands
{
    private static readonly IEnumerable<string> SchedulerNames = Schedulers.All.Select(scheduler => scheduler.Name);

    private readonly Option<string[]> _addresses = new("--address")
    {
        Description = "Address that clients connect to; repeat for more (default: each replica's own)",
        HelpName = "IP",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<ServicePorts?> _ports = new("--port")
    {
        Description = "Port that clients connect to, or a range, for example 10000-10999",
        HelpName = "PORT[-PORT]",
        CustomParser = ReadPorts,
    };

    private readonly Option<ushort?> _targetPort = new("--target-port")
    {
        Description = "Port on the nodes; overrides their service_port (default: the node's service_port, otherwise the same port)",
        HelpName = "PORT",
    };
    private readonly Option<string?> _protocol = new("--protocol") { Description = "Protocol (default: tcp)", HelpName = "tcp|udp" };
    private readonly Option<string?> _forwarding = new("--forwarding")
    {
        Description = "Forwarding mode (default: l4)",
        HelpName = "l4|l3|l2",
    };
    private readonly Option<string?> _hash = new("--hash")
    {
        Description = "What the hash includes (default: five_tuple)",
        HelpName = "five_tuple|source",
    };
    private readonly Option<string?> _scheduler = new("--scheduler")
    {
        Description = "How clients are distributed among the nodes (default: maglev)",
        HelpName = string.Join('|', SchedulerNames),
    };

    private readonly Option<string?> _proxyProtocol = new("--proxy-protocol")
    {
        Description = "Whether nodes get a PROXY protocol header with the client's address (default: off)",
        HelpName = "on|off",
    };

    private readonly Option<string[]> _check = new("--check")
    {
        Description =
            "Field of the health check, as in lb.toml, for example type=http or path=/health; repeat for more; none: only a connection",
        HelpName = "KEY=VALUE",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<string[]> _allow = new("--allow")
    {
        Description = "Network whose clients may use the service; repeat for more; all: everyone (default)",
        HelpName = "CIDR",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<string[]> _backupNodes = new("--backup-node")
    {
        Description =
            "Node that gets connections only while fewer than --min-nodes others can; repeat for more; dr-* for all that begin with dr-; "
            + "none: no backup nodes",
        HelpName = "NAME",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<int?> _minNodes = new("--min-nodes")
    {
        Description = "Number of other nodes below which backup nodes get connections (default: 1)",
        HelpName = "N",
    };

    private readonly Option<string?> _slowStart = new("--slow-start")
    {
        Description = "Time over which a node that begins to get connections reaches its weight, such as 30s; 0s: none (default)",
        HelpName = "DURATION",
    };

    private readonly ServicePolicyOptions _policy = new();

    private ServiceWriteCommands()
    {
        _proxyProtocol.AcceptOnlyFromAmong("on", "off");
        _scheduler.AcceptOnlyFromAmong([.. SchedulerNames]);
        _protocol.AcceptOnlyFromAmong("tcp", "udp");
        _forwarding.AcceptOnlyFromAmong("l4", "l3", "l2");
        _hash.AcceptOnlyFromAmong("five_tuple", "source");
    }

    public static IEnumerable<Command> Create(GlobalOptions globals, Completions completions)
    {
        yield return new ServiceWriteCommands().Add(globals);
        yield return new ServiceWriteCommands().Set(globals, completions);
        yield return Remove(globals, completions);
    }

    private Command Add(GlobalOptions globals)
    {
        Argument<string> name = new("NAME") { Description = "The new service's name" };
        _ports.Required = true;
        return globals.HandleWrite(Described("add", "Add a service", name), parsed => ApiRequest.Of(
            HttpMethod.Post, "services", Request(parsed, parsed.GetRequiredValue(name), null), CliJson.Default.ServiceRequest));
    }

    private Command Set(GlobalOptions globals, Completions completions)
    {
        Argument<string> name = completions.Service();
        WriteOptions write = new(globals.Environment);
        Command command = Described("set", "Change a service; options that are not given keep their values", name);
        write.AddTo(command);
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string service = parsed.GetRequiredValue(name);
            ServicesDocument all = ApiClient.Parse(await call.Api.GetAsync("services", cancellation), CliJson.Default.ServicesDocument);
            ServiceDocument present = all.Services.FirstOrDefault(s => s.Name == service)
                ?? throw new ApiException(
                    $"no service has the name \"{service}\"; expected one of: {string.Join(", ", all.Services.Select(s => s.Name))}");

            // The index ensures that the request is rejected if somebody else has changed the service in the meantime.
            ApiRequest request = new(HttpMethod.Put, $"services/{Uri.EscapeDataString(service)}")
            {
                Body = JsonSerializer.SerializeToUtf8Bytes(Request(parsed, service, present), CliJson.Default.ServiceRequest),
                IfMatch = $"{present.Index}",
            };
            return await write.SendAsync(call, parsed, request, cancellation);
        });
        return command;
    }

    private static Command Remove(GlobalOptions globals, Completions completions)
    {
        Argument<string> name = completions.Service();
        return globals.HandleWrite(
            new Command("remove", "Remove a service") { name },
            parsed => new ApiRequest(HttpMethod.Delete, $"services/{Uri.EscapeDataString(parsed.GetRequiredValue(name))}"));
    }

    private Command Described(string verb, string description, Argument<string> name) =>
        _policy.AddTo(new(verb, description)
        {
            name, _ports, _addresses, _protocol, _forwarding, _scheduler, _hash, _targetPort, _proxyProtocol, _check, _allow, _backupNodes,
            _minNodes, _slowStart,
        });

    private ServiceRequest Request(ParseResult parsed, string name, ServiceDocument? present)
    {
        string[] addresses = parsed.GetValue(_addresses) ?? [];
        ServicePorts? ports = parsed.GetValue(_ports);

        // An earlier release neither returns nor accepts last_port and target_port_set.
        bool isEarlier = present is { LastPort: 0 };
        bool knowsRanges = present is { LastPort: > 0 } || (ports is { } given && given.Last != given.First);

        // The target port changes with the port if nobody has set it and the service has a port range or does not use NAT.
        bool follows = ports is { } moved && !isEarlier && present is { TargetPortSet: false }
            && (moved.Last != moved.First || present.LastPort > present.Port || present.Forwarding != "l4");
        foreach (string address in addresses)
        {
            if (!AddressText.TryParse(address, out _))
            {
                throw new UsageException($"--address: \"{address}\" is not an IP address; expected a value like 203.0.113.10");
            }
        }

        ServiceRequest request = new(
            name,
            Addresses: addresses.Length > 0 ? addresses : present?.Addresses,
            Port: (ports?.First ?? present?.Port) is { } port ? new PortRequest(port, null) : null,
            LastPort: knowsRanges ? ports?.Last ?? present?.LastPort : null,
            Protocol: parsed.GetValue(_protocol) ?? present?.Protocol,
            Forwarding: parsed.GetValue(_forwarding) ?? present?.Forwarding,
            Hash: parsed.GetValue(_hash) ?? present?.Hash,
            TargetPort: parsed.GetValue(_targetPort) ?? (follows ? null : present?.TargetPort),
            TargetPortSet: present is null || isEarlier ? null : parsed.GetValue(_targetPort) is not null || present.TargetPortSet,
            Scheduler: parsed.GetValue(_scheduler) ?? (present?.Scheduler is { Length: > 0 } scheduler ? scheduler : null),
            // An earlier release does not accept the field.
            ProxyProtocol: parsed.GetValue(_proxyProtocol) is { } proxy ? proxy == "on" : present is { ProxyProtocol: true } ? true : null,
            Check: CheckOption.Read(parsed.GetValue(_check) ?? [], present?.Check),
            Allow: parsed.GetValue(_allow) switch { ["all"] => [], { Length: > 0 } networks => networks, _ => null },
            BackupNodes: parsed.GetValue(_backupNodes) switch { ["none"] => [], { Length: > 0 } names => names, _ => null },
            MinNodes: parsed.GetValue(_minNodes),
            SlowStart: parsed.GetValue(_slowStart));
        return _policy.Fill(request, parsed, present?.Policy);
    }

    private static ServicePorts? ReadPorts(ArgumentResult argument)
    {
        string text = argument.Tokens[0].Value;
        if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0)
        {
            return new ServicePorts(port, port);
        }

        if (!ServicePorts.TryParse(text, out ServicePorts ports))
        {
            argument.AddError($"--port: \"{text}\" is not a port; expected 1 to 65535, or {ServicePorts.Expected}");
        }

        return ports;
    }
}
