using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl services add|set|remove</c>: changes services at run time.</summary>
internal sealed class ServiceWriteCommands
{
    private readonly Option<ServicePorts?> _ports = new(ServiceKeys.Port.Option)
    {
        Description = ServiceKeys.Port.Help.TrimEnd('.'),
        HelpName = ServiceKeys.Port.Kind.Placeholder,
        CustomParser = ReadPorts,
    };

    private readonly KeyOptions<ServiceDefinition> _keys =
        new(ServiceKeys.All.Keys.Except([ServiceKeys.Name, ServiceKeys.Port, ServiceKeys.TargetPortSet]));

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
        WriteOptions.DescribeForce(command, WriteOptions.ForcesChecks + " or take away its last node");
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string service = parsed.GetRequiredValue(name);
            byte[] listed = await call.Api.SendAsync(new ApiRequest(HttpMethod.Get, "services") { AwaitsLeader = true }, cancellation);
            ServicesDocument all = ApiClient.Parse(listed, CliJson.Default.ServicesDocument);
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
        _keys.AddTo(new(verb, description) { name, _ports });

    private ServiceRequest Request(ParseResult parsed, string name, ServiceDocument? present)
    {
        // gale-lb keeps the other fields by itself.
        ServiceRequest request = new()
        {
            Name = name,
            Addresses = present?.Addresses,
            Protocol = present?.Protocol,
            Forwarding = present?.Forwarding,
            Hash = present?.Hash,
            Scheduler = present?.Scheduler,
            ProxyProtocol = present?.ProxyProtocol,
        };
        _keys.Fill(request, parsed, present);
        foreach (string address in request.Addresses ?? [])
        {
            if (!AddressText.TryParse(address, out _))
            {
                throw new UsageException($"--address: \"{address}\" is not an IP address; expected a value like 203.0.113.10");
            }
        }

        return WithPorts(request, parsed.GetValue(_ports), present);
    }

    private static ServiceRequest WithPorts(ServiceRequest request, ServicePorts? ports, ServiceDocument? present)
    {
        bool getsRange = ports is { } given && given.Last != given.First;
        bool follows = ports is { } after && present is { TargetPortSet: false }
            && ServicePorts.MovesTargetPort(ShownPorts.Of(present), after, present.Forwarding == "l4");
        ServicePorts wanted = ports ?? ShownPorts.Of(present!);
        // A number would keep a list that begins with it, so one port is then sent as a range.
        bool needsText = wanted.IsList || present?.Ports is not null;
        string text = wanted.IsSingle ? $"{wanted}-{wanted}" : $"{wanted}";
        return request with
        {
            Port = needsText ? new PortRequest(0, text) : new PortRequest(wanted.First, null),
            LastPort = present is not null || getsRange ? ports?.Last ?? present?.LastPort : null,
            TargetPort = request.TargetPort ?? (follows ? null : present?.TargetPort),
            TargetPortSet = present is null ? null : request.TargetPort is not null || present.TargetPortSet,
        };
    }

    private static ServicePorts? ReadPorts(ArgumentResult argument)
    {
        string text = argument.Tokens[0].Value;
        if (!ServicePorts.TryParse(text, out ServicePorts ports))
        {
            argument.AddError($"--port: \"{text}\" is not a port; expected 1 to 65535, a range as 10000-10999, or a list as 80,443");
        }
        else if (ports.FindListFault() is { } fault)
        {
            argument.AddError($"--port: {fault}");
        }

        return ports;
    }
}
