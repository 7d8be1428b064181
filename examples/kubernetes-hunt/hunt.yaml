# Hunts for one hour in 8 pods with 4 cores each. See README.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: tidemark-hunt
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 5Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: tidemark-hunt
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  # A shard that found a bug would fail at the same seed again. The other shards continue.
  backoffLimitPerIndex: 0
  # A pod that the cluster evicts is restarted.
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: hunt
          image: YOUR_IMAGE
          command: [/tidemark/target/release/tidemark-sim, hunt]
          # Kubernetes sets JOB_COMPLETION_INDEX, which counts from 0.
          args:
            - --hours=1
            - --jobs=4
            - --shard=$(JOB_COMPLETION_INDEX)/8
            - --results=/results/$(JOB_COMPLETION_INDEX).jsonl
            - --keep=/results/$(JOB_COMPLETION_INDEX)
          resources:
            requests:
              cpu: "4"
              memory: 8Gi
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: tidemark-hunt
