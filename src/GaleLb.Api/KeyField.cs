using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace GaleLb.Api;

/// <summary>Marks the property of a request or an answer that stands for a key of a service, a check or a node.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class KeyFieldAttribute(string key) : Attribute
{
    /// <summary>What NativeAOT has to keep of a type with such properties.</summary>
    public const DynamicallyAccessedMemberTypes Members = DynamicallyAccessedMemberTypes.PublicProperties;

    public string Key { get; } = key;
}

/// <summary>Reads and writes the properties with a <see cref="KeyFieldAttribute"/>, by the names of their keys.</summary>
public static class KeyField<[DynamicallyAccessedMembers(KeyFieldAttribute.Members)] TFields>
{
    private static readonly Dictionary<string, PropertyInfo> Properties = typeof(TFields).GetProperties()
        .Where(property => property.IsDefined(typeof(KeyFieldAttribute)))
        .ToDictionary(property => property.GetCustomAttribute<KeyFieldAttribute>()!.Key, StringComparer.Ordinal);

    public static bool Has(string key) => Properties.ContainsKey(key);

    public static object? Get(TFields fields, string key) => Properties[key].GetValue(fields);

    public static void Set(TFields fields, string key, object? value)
    {
        PropertyInfo property = Properties[key];
        property.SetValue(fields, value is int number && property.PropertyType == typeof(long?) ? (long)number : value);
    }
}
