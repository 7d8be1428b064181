package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	commandTimeout = 120 * time.Second
	attemptTimeout = 10 * time.Second
	retryBackoff   = 200 * time.Millisecond
	// The number of group names among which `groups` looks for one with the requested coordinator.
	groupCandidates = 100
)

// admin is one attempt of a command. Each attempt has a new client, so it has no stale metadata.
type admin struct {
	ctx    context.Context
	client *kgo.Client
}

// administer repeats a command until it succeeds, and prints its result. tests/chaos/src/compare/admin.rs
// describes the commands.
func administer(brokers []string, name string, arguments []string) {
	command, known := map[string]func(admin, []string) ([]string, error){
		"wait":       admin.inSync,
		"balance":    admin.balance,
		"controller": admin.controller,
		"leaders":    admin.leaders,
		"groups":     admin.groups,
		"create":     admin.create,
		"reassign":   admin.reassign,
		"placed":     admin.placed,
		"delete":     admin.delete,
		"read":       admin.read,
	}[name]
	if !known {
		log.Fatalf("unknown command %q", name)
	}
	for deadline := time.Now().Add(commandTimeout); ; time.Sleep(retryBackoff) {
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		client := must(kgo.NewClient(kgo.SeedBrokers(brokers...)))
		lines, err := command(admin{ctx, client}, arguments)
		cancel()
		client.Close()
		if err == nil {
			fmt.Println(strings.Join(lines, "\n"))
			return
		}
		if time.Now().After(deadline) {
			log.Fatalf("timed out after %v: %v", commandTimeout, err)
		}
	}
}

type partition = kmsg.MetadataResponseTopicPartition

// everyPartition fails unless every broker lists all brokers and the topics, and every partition satisfies
// the condition.
func (a admin) everyPartition(topics []string, condition func(string, partition) bool) error {
	brokers := a.client.SeedBrokers()
	for _, broker := range brokers {
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(a.ctx, broker)
		if err != nil {
			return err
		}
		if len(metadata.Brokers) < len(brokers) {
			return fmt.Errorf("only %d brokers are live", len(metadata.Brokers))
		}
		missing := slices.Clone(topics)
		for _, topic := range metadata.Topics {
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == *topic.Topic })
			for _, p := range topic.Partitions {
				if !condition(*topic.Topic, p) {
					const state = "%s-%d has the leader %d, the replicas %v and the ISR %v"
					return fmt.Errorf(state, *topic.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
				}
			}
		}
		if len(missing) > 0 {
			return fmt.Errorf("a broker lacks the topics %v", missing)
		}
	}
	return nil
}

func hasFullISR(_ string, p partition) bool {
	return p.Leader >= 0 && len(p.ISR) == len(p.Replicas)
}

func (a admin) inSync(topics []string) ([]string, error) {
	return nil, a.everyPartition(topics, hasFullISR)
}

func (a admin) balance([]string) ([]string, error) {
	// The first search for a coordinator creates the offsets topic.
	if err := kadm.NewClient(a.client).FindGroupCoordinators(a.ctx, "any").Error(); err != nil {
		return nil, err
	}
	if _, err := kadm.NewClient(a.client).ElectLeaders(a.ctx, kadm.ElectPreferredReplica, nil); err != nil {
		return nil, err
	}
	preferred := func(topic string, p partition) bool { return hasFullISR(topic, p) && p.Leader == p.Replicas[0] }
	return nil, a.everyPartition([]string{"__consumer_offsets"}, preferred)
}

func (a admin) controller([]string) ([]string, error) {
	request := kmsg.NewPtrDescribeQuorumRequest()
	request.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	response, err := request.RequestWith(a.ctx, a.client.SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}
	quorum := response.Topics[0].Partitions[0]
	return []string{fmt.Sprint(quorum.LeaderID)}, kerr.ErrorForCode(quorum.ErrorCode)
}

func (a admin) leaders(topics []string) ([]string, error) {
	details, err := kadm.NewClient(a.client).ListTopics(a.ctx, topics...)
	var leaders []string
	details.EachPartition(func(p kadm.PartitionDetail) { leaders = append(leaders, fmt.Sprint(p.Leader)) })
	return leaders, errors.Join(err, details.Error())
}

func (a admin) groups(arguments []string) ([]string, error) {
	node, prefixes := nodeID(arguments[0]), arguments[1:]
	var names []string
	for _, prefix := range prefixes {
		var candidates []string
		for number := range groupCandidates {
			candidates = append(candidates, fmt.Sprintf("%s-%d", prefix, number))
		}
		found := kadm.NewClient(a.client).FindGroupCoordinators(a.ctx, candidates...)
		at := slices.IndexFunc(candidates, func(name string) bool {
			return found[name].Err == nil && found[name].NodeID == node
		})
		if at < 0 {
			return nil, errors.Join(fmt.Errorf("broker %d coordinates no candidate group", node), found.Error())
		}
		names = append(names, candidates[at])
	}
	return names, nil
}

func (a admin) create(arguments []string) ([]string, error) {
	assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Replicas: nodeIDs(arguments[0])}
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range arguments[1:] {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{
			Topic:             name,
			NumPartitions:     -1,
			ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{assignment},
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}},
		})
	}
	response, err := request.RequestWith(a.ctx, a.client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		// An earlier attempt may have created the topic.
		if topic.ErrorCode != kerr.TopicAlreadyExists.Code {
			err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
		}
	}
	return nil, err
}

func (a admin) reassign(arguments []string) ([]string, error) {
	var request kadm.AlterPartitionAssignmentsReq
	for _, topic := range arguments[1:] {
		request.Assign(topic, 0, nodeIDs(arguments[0]))
	}
	responses, err := kadm.NewClient(a.client).AlterPartitionAssignments(a.ctx, request)
	return nil, errors.Join(err, responses.Error())
}

func (a admin) placed(arguments []string) ([]string, error) {
	replicas, topics := nodeIDs(arguments[0]), arguments[1:]
	return nil, a.everyPartition(topics, func(topic string, p partition) bool {
		return !slices.Contains(topics, topic) || (hasFullISR(topic, p) && slices.Equal(p.Replicas, replicas))
	})
}

func (a admin) delete(topics []string) ([]string, error) {
	responses, err := kadm.NewClient(a.client).DeleteTopics(a.ctx, topics...)
	for _, topic := range responses {
		// An earlier attempt may have deleted the topic.
		if !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			err = errors.Join(err, topic.Err)
		}
	}
	return nil, err
}

func (a admin) read(topics []string) ([]string, error) {
	topic := topics[0]
	ends, err := kadm.NewClient(a.client).ListEndOffsets(a.ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	end, found := ends.Lookup(topic, 0)
	if !found {
		return nil, fmt.Errorf("%s has no partition 0", topic)
	}
	a.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}})
	var values []string
	// The topics have neither transactions nor compaction, so every offset has a record.
	for int64(len(values)) < end.Offset {
		fetches := a.client.PollFetches(a.ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	return values, nil
}

func nodeIDs(list string) []int32 {
	var ids []int32
	for id := range strings.SplitSeq(list, ",") {
		ids = append(ids, nodeID(id))
	}
	return ids
}

func nodeID(text string) int32 {
	return int32(must(strconv.Atoi(text)))
}
