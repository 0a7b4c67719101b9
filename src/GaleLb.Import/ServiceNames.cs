using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>Gives imported services and nodes names that GaleLB accepts.</summary>
internal static class ServiceNames
{
    private const int LengthMax = 50;

    /// <summary>Replaces characters that names cannot have.</summary>
    public static string Clean(string name) =>
        new([.. name.Take(LengthMax).Select(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' ? c : '-')]);

    /// <summary>Names each service after its proxy, or after its protocol and port. Each name occurs once.</summary>
    public static void Assign(List<ImportedService> services)
    {
        HashSet<string> taken = new(StringComparer.Ordinal);
        for (int i = 0; i < services.Count; i++)
        {
            ServiceDefinition service = services[i].Definition;
            string byPort = $"{service.Protocol.ToString().ToLowerInvariant()}-{service.Port}";
            string name = service.Name.Length > 0 ? Clean(service.Name) : byPort;
            services[i] = services[i] with { Definition = service with { Name = Unique(name, taken) } };
        }
    }

    /// <summary>Takes the name, with a number if it is taken already.</summary>
    public static string Unique(string name, HashSet<string> taken)
    {
        string unique = name;
        for (int number = 2; !taken.Add(unique); number++)
            unique = $"{name}-{number}";
        return unique;
    }
}
